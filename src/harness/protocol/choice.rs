//! The shared settings with named values.

use super::setting::words;

words! {
    /// When a replica acknowledges a write.
    Durability => {
        /// After it is synced to disk.
        SyncBeforeAck = "sync-before-ack",
        /// Before it is synced to disk: a crash may lose acknowledged writes.
        AckBeforeSync = "ack-before-sync",
    }
}

words! {
    /// How Byzantine replicas answer.
    ByzantineReplies => {
        /// With a value that was never written and a version above all others.
        Forged = "forged",
        /// As if nothing was ever written: the only possible lie if values are signed.
        Forgotten = "forgotten",
    }
}

words! {
    /// How reads are answered in protocols that order all operations in a log, the stricter ways first.
    Reads among |protocol| protocol.facts().reads => {
        /// Through the log, like writes.
        Log = "log",
        /// After the leader has confirmed that it still leads, and the node has applied the entries committed by then
        /// (Ongaro 2014, section 6.4).
        ReadIndex = "read-index",
        /// Like `ReadIndex`, but each confirmation is valid for a lease on the leader's own clock (Ongaro 2014, section
        /// 6.4.1; Gray and Cheriton, "Leases", 1989).
        Lease = "lease",
        /// After the node has applied the leader's commit index, without a confirmation that it still leads (like
        /// ZooKeeper's sync followed by a read).
        Sync = "sync",
        /// By the tail of the chain.
        Tail = "tail",
        /// By any node, from its applied entries.
        Any = "any",
        /// By the leader, from its whole log, committed or not (like MongoDB's read concern "local", and Redis).
        Uncommitted = "uncommitted",
        /// By any node, from its whole log, committed or not.
        AnyUncommitted = "any-uncommitted",
        /// By any node, from the replayed part of its log, committed or not. Replay lags behind acknowledgement (like a
        /// standby of PostgreSQL).
        AnyReplayed = "any-replayed",
    }
}

words! {
    /// What a read does if only witnesses know the latest version.
    MissingValue => {
        /// It waits for a replica that has the value.
        Wait = "wait",
        /// It returns the latest value that it has found.
        ReturnOlder = "return-older",
    }
}

words! {
    /// Which replicas a phase contacts, and how many answers suffice.
    Contact => {
        /// All replicas; the first R or W answers suffice.
        All = "all",
        /// As few as possible, preferably none that is suspected of being down; all others if an answer is late.
        Quorum = "quorum",
        /// R or W random replicas, all of which must answer (Malkhi, Reiter and Wright, "Probabilistic quorum systems",
        /// PODC 1997).
        RandomQuorum = "random-quorum",
        /// All replicas; a majority of those believed alive suffices, however few they are.
        LiveMajority = "live-majority",
    }
}
