//! The keys `after` and `priority` of a VM: the order in which the cluster starts the VMs. Shutdown uses the reverse
//! order.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::Vm;
use super::load::read::{Located, Reader, Section};
use super::load::value;

/// A VM's position in the start order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct StartOrder {
    /// The VMs that must start before this VM.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// VMs with a higher priority start first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<u16>,
}

/// Maps each VM to the VMs listed in its `after`.
type Dependencies<'a> = BTreeMap<&'a str, Vec<&'a str>>;

/// The direct and indirect dependencies of a VM, each mapped to the VM that lists it in `after`.
fn transitive_dependencies<'a>(needs: &Dependencies<'a>, vm: &'a str) -> BTreeMap<&'a str, &'a str> {
    let (mut found, mut open) = (BTreeMap::new(), vec![vm]);
    while let Some(then) = open.pop() {
        for first in needs.get(then).into_iter().flatten() {
            if !found.contains_key(first) {
                found.insert(*first, then);
                open.push(first);
            }
        }
    }
    found
}

/// Pairs of groups: all VMs of the first group start before any VM of the second. Indirect dependencies are listed
/// explicitly, because the cluster's chain of ordering constraints breaks at a VM that keeps running.
pub fn start_orders(vms: &[Vm]) -> Vec<[Vec<&str>; 2]> {
    let needs: Dependencies<'_> =
        vms.iter().map(|vm| (vm.name.as_str(), vm.order.after.iter().map(String::as_str).collect())).collect();
    let mut priorities: BTreeMap<&str, u16> = BTreeMap::new();
    let mut orders = Vec::new();
    for vm in vms {
        let first: Vec<&str> = transitive_dependencies(&needs, &vm.name).into_keys().collect();
        // A VM's dependencies inherit its priority. Otherwise `after` and `priority` could contradict each other.
        for name in first.iter().copied().chain([vm.name.as_str()]) {
            let priority = priorities.entry(name).or_default();
            *priority = vm.order.priority.unwrap_or_default().max(*priority);
        }
        orders.push([first, vec![vm.name.as_str()]]);
    }
    for level in priorities.values().collect::<BTreeSet<_>>().into_iter().rev() {
        let with = |order| priorities.iter().filter(|(_, it)| it.cmp(&level) == order).map(|(name, _)| *name).collect();
        orders.push([with(std::cmp::Ordering::Equal), with(std::cmp::Ordering::Less)]);
    }
    orders.retain(|groups| groups.iter().all(|group| !group.is_empty()));
    orders
}

impl Reader<'_> {
    /// Reads the start order of each VM. `names` contains the VMs' names, or `None` where a name is invalid.
    pub(super) fn start_orders(&mut self, sections: &[Section<'_>], names: &[Option<String>]) -> Vec<StartOrder> {
        let named: Vec<Vec<Located<String>>> =
            sections.iter().map(|section| self.texts(section, "after", value::vm_name)).collect();
        let needs: Dependencies<'_> = (names.iter().zip(&named))
            .filter_map(|(name, after)| Some((name.as_deref()?, after.iter().map(|it| it.value.as_str()).collect())))
            .collect();
        let mut in_a_circle = BTreeSet::new();
        for (name, after) in names.iter().zip(&named).filter_map(|(name, after)| Some((name.as_deref()?, after))) {
            for got in after.iter().filter(|got| !needs.contains_key(got.value.as_str())) {
                self.refuse(
                    got,
                    format!("{name} comes after {}, but there is no such VM; correct or delete that", got.value),
                );
            }
            let by = transitive_dependencies(&needs, name);
            if by.contains_key(name) && !in_a_circle.contains(name) {
                let back = std::iter::successors(Some(by[name]), |vm| (*vm != name).then(|| by[vm]));
                let mut circle: Vec<&str> = [name].into_iter().chain(back).collect();
                circle.reverse();
                self.refuse(&after[0], format!("is a circle: {}; delete one of these", circle.join(" after ")));
                in_a_circle.extend(circle);
            }
        }
        for section in if self.legacy { sections } else { &[] } {
            for entry in ["after", "priority"].into_iter().filter_map(|key| section.entry(key)) {
                self.problem(entry.at, section.path_of(&entry.key), "is not possible on ubuntu-7.10; delete it");
            }
        }
        let order = |(section, after): (&Section<'_>, &Vec<Located<String>>)| StartOrder {
            after: after.iter().map(|got| got.value.clone()).collect(),
            priority: self.take(section, "priority", value::priority).filter(|priority| *priority > 0),
        };
        sections.iter().zip(&named).map(order).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::answers::load::{Secrets, text};

    fn orders(vms: &str) -> Result<String, String> {
        let file = format!(
            "nodes: [{{ name: a, ssh: local, address: 10.0.0.1 }}, {{ name: b, ssh: root@b, address: 10.0.0.2 }}]\ncluster: office\n\
             storage: {{ device: /dev/sda3 }}\nfencing: {{ method: ssh }}\nvms: [{vms}]\n"
        );
        let here = Path::new("pair.yaml");
        let answers = text(&file, here, here, &|_| None, Secrets::Leave).map_err(|why| why.to_string())?.answers;
        let written = crate::answers::written::text(&answers).expect("written");
        let again = text(&written, here, here, &|_| None, Secrets::Leave).expect("valid").answers;
        assert_eq!(start_orders(&again.vms), start_orders(&answers.vms));
        let orders = start_orders(&answers.vms).into_iter().map(|groups| groups.map(|it| it.join(",")).join(">"));
        Ok(orders.collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn needs_are_spelled_out_and_inherit_the_priority() {
        assert_eq!(orders("{ name: web }, { name: db, priority: 0 }").as_deref(), Ok(""));
        assert_eq!(
            orders("{ name: web, after: [db] }, { name: db, after: [dns] }, { name: dns }").as_deref(),
            Ok("db,dns>web dns>db")
        );
        assert_eq!(
            orders(
                "{ name: web, after: [db], priority: 9 }, { name: db }, { name: mail, priority: 5 }, { name: test }"
            )
            .as_deref(),
            Ok("db>web db,web>mail,test mail>test")
        );
    }

    #[test]
    fn a_circle_and_an_unknown_name_are_refused() {
        for (vms, why) in [
            ("{ name: web, after: [web] }", "circle: web after web;"),
            (
                "{ name: x, after: [y] }, { name: y, after: [z] }, { name: z, after: [x] }",
                "circle: x after y after z after x;",
            ),
            ("{ name: web, after: [bd] }, { name: db }", "web comes after bd, but there is no such VM"),
            ("{ name: web, priority: high }", "use 0 to 100"),
        ] {
            let said = orders(vms).expect_err(vms);
            assert_eq!(said.matches(why).count(), 1, "{said}");
            assert!(said.matches("circle").count() <= 1, "{said}");
        }
    }
}
