//! Seeded properties of calls and their results.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_checker::EventKind;

use super::*;
use crate::client::classify;

fn any_json() -> impl Strategy<Value = Json> {
    let leaf = prop_oneof![
        Just(Json::Null),
        (-2..70_i64).prop_map(Json::from),
        "[rw1x]?".prop_map(Json::from),
        Just(json!(0.5))
    ];
    leaf.prop_recursive(3, 12, 4, |inner| prop::collection::vec(inner, 0..5).prop_map(Json::from))
}

#[test]
fn every_operation_that_is_drawn_has_a_call_with_all_its_arguments() {
    for object in Object::ALL {
        for action in [Action::read_of(object), Action::write_of(object, 1)] {
            let call = Call::find(object.kind().calls, action)
                .unwrap_or_else(|| panic!("{}", object.name()));
            let arguments = call.arguments_of(object, Operation { key: 3, action });
            assert!(arguments.iter().all(|(_, value)| !value.is_null()), "{call:?}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_result_is_refused_or_succeeds_and_no_element_is_dropped(result in any_json()) {
        for object in Object::ALL {
            for action in [Action::read_of(object), Action::write_of(object, 1)] {
                let (operation, call) = (Operation { key: 3, action }, Call::find(object.kind().calls, action).unwrap());
                let Some(response) = call.returns.response(object, operation, &result) else { continue };
                prop_assert_eq!(classify(&operation, &response).kind, EventKind::Ok);
                if let (Response::Answer(answer), Some(all)) = (&response, result.as_array())
                    && let Datum::List(kept) = &**answer
                {
                    prop_assert_eq!(kept.len(), all.len());
                }
            }
        }
    }
}
