//! Which common misconceptions about quorums apply to a configuration.

use crate::protocol::{Configuration, Setting};
use crate::quorum::Weaknesses;

/// The problems that this configuration may have although its quorums intersect.
pub fn weaknesses(config: &Configuration) -> Weaknesses {
    (config.protocol.facts().weaknesses)(config)
}

/// The problems of protocols whose writes first query the latest version.
pub(in crate::protocol) fn usual_weaknesses(config: &Configuration) -> Weaknesses {
    Weaknesses {
        counts_votes: false,
        no_write_back: config.protocol.has(Setting::WRITE_BACK) && !config.write_back,
        clocks: false,
        sloppy_quorums: false,
        queries: true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Protocol;

    #[test]
    fn only_what_can_be_wrong_is_doubted() {
        let of = |protocol| weaknesses(&Configuration::new(protocol, 5, 3, 3));
        let none = Weaknesses {
            counts_votes: false,
            no_write_back: false,
            clocks: false,
            sloppy_quorums: false,
            queries: false,
        };
        let queried = Weaknesses { queries: true, ..none };
        for protocol in [Protocol::Gifford, Protocol::CasPaxos, Protocol::Raft] {
            assert_eq!(of(protocol), queried, "{protocol:?}");
        }
        assert_eq!(of(Protocol::Abd), none);
        let lww = of(Protocol::Lww);
        assert_eq!(lww, Weaknesses { no_write_back: true, clocks: true, ..none });
        let written_back =
            Configuration { write_back: true, ..Configuration::new(Protocol::Lww, 3, 2, 2) };
        assert_eq!(weaknesses(&written_back), Weaknesses { clocks: true, ..none });
        assert_eq!(
            of(Protocol::Voting),
            Weaknesses { counts_votes: true, no_write_back: true, ..queried }
        );
    }
}
