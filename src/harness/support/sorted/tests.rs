use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{from_str, to_string};

use super::{SortedMap, SortedSet};

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_map_behaves_like_a_b_tree(
        lists in [vec((0..9_u8, 0..3_u8), 0..12), vec((0..9_u8, 0..3_u8), 0..12)],
    ) {
        let [mut map, other] = lists.clone().map(SortedMap::from_iter);
        let [mut tree, other_tree] = lists.map(BTreeMap::from_iter);
        prop_assert_eq!(format!("{map:?}"), format!("{tree:?}"));
        prop_assert_eq!(map.cmp(&other), tree.cmp(&other_tree));
        let stored = to_string(&tree).unwrap();
        prop_assert_eq!(&to_string(&map).unwrap(), &stored);
        prop_assert_eq!(&from_str::<SortedMap<u8, u8>>(&stored).unwrap(), &map);
        prop_assert_eq!([map.pop_first(), map.pop_last()], [tree.pop_first(), tree.pop_last()]);
        prop_assert!(map.into_iter().eq(tree));
    }

    #[test]
    fn a_set_behaves_like_a_b_tree(
        first in vec(0..9_u8, 0..12),
        changes in vec((any::<bool>(), 0..9_u8), 0..20),
    ) {
        let original = from_str::<SortedSet<u8>>(&to_string(&first).unwrap()).unwrap();
        let original_tree = BTreeSet::from_iter(first);
        let (mut set, mut tree) = (original.clone(), original_tree.clone());
        for (adds, item) in changes {
            prop_assert_eq!(set.contains(&item), tree.contains(&item));
            if adds {
                prop_assert_eq!(set.insert(item), tree.insert(item));
            } else {
                prop_assert_eq!(set.remove(&item), tree.remove(&item));
            }
            prop_assert!(set.difference(&original).eq(tree.difference(&original_tree)));
            prop_assert_eq!(set.is_subset(&original), tree.is_subset(&original_tree));
            prop_assert_eq!(set.is_disjoint(&original), tree.is_disjoint(&original_tree));
            prop_assert_eq!(set.cmp(&original), tree.cmp(&original_tree));
        }
        prop_assert_eq!(format!("{set:?}"), format!("{tree:?}"));
        prop_assert_eq!(to_string(&set).unwrap(), to_string(&tree).unwrap());
    }
}

#[test]
fn a_map_with_variants_as_keys_is_stored_as_an_object() {
    #[derive(PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
    enum Key {
        Only,
    }
    assert_eq!(to_string(&SortedMap::from([(Key::Only, 1)])).unwrap(), r#"{"Only":1}"#);
}
