//! Finds the cables between two machines on interfaces without an address, by pinging IPv6 link-local addresses.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::node::{At, Cmd, Output, Transport, TransportError};

/// Brings the interfaces up, because an interface that is down shows no carrier. Prints the interfaces that were down.
const UP: &str = r#"for card; do
    ip -o link show dev "$card" up | grep -q . || { ip link set dev "$card" up && echo "$card"; }
done"#;

/// A link takes some seconds to come up, and its address one more.
const PING: &str = r#"for card; do (
    for _ in 1 2 3 4 5 6 7 8 9 10 11 12; do
        own=$(ip -6 -o address show dev "$card" scope link -tentative | awk '{ sub("/.*", "", $4); print $4; exit }')
        [ -z "$own" ] || break
        sleep 1
    done
    [ -n "$own" ] || exit 0
    heard=$(ping -6 -n -c 6 -w 7 "ff02::1%$card" 2>/dev/null | sed -n 's/.* from \(fe80[0-9a-f:]*[0-9a-f]\).*/\1/p' | sort -u | tr '\n' ' ')
    echo "$card $own $heard"
) & done
wait"#;

const DOWN: &str = r#"for card; do ip link set dev "$card" down; done"#;

/// Two network interfaces that can reach each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cable {
    pub cards: [String; 2],
    /// How many other interfaces answer on the link. Any number above zero implies a switch.
    pub others: usize,
}

/// Probes the given interfaces of each machine, and restores their state afterwards. Direct cables are listed first.
/// Fails if a machine does not answer.
pub fn find(machines: [&dyn Transport; 2], cards: &[Vec<String>; 2]) -> Result<Vec<Cable>, TransportError> {
    let raised = At::both(|at| machines[at].exec(&Cmd::write_sh(UP, &cards[at])));
    let heard = At::both(|at| machines[at].exec(&Cmd::read_sh(PING, &cards[at]).timeout(Duration::from_secs(60))));
    let lowered = At::both(|at| machines[at].exec(&Cmd::write_sh(DOWN, raised[at].clone()?.text().lines())));
    lowered.into_iter().try_for_each(|result| result.map(drop))?;
    let [first, second] = heard;
    Ok(matched(&[first?, second?]))
}

fn matched(outputs: &[Output; 2]) -> Vec<Cable> {
    let texts = outputs.each_ref().map(Output::text);
    let ends = texts
        .each_ref()
        .map(|text| text.lines().map(|line| line.split_whitespace().collect()).collect::<Vec<Vec<&str>>>());
    let cable = |left: &[&str], right: &[&str]| {
        let ([card, own, heard @ ..], [far_card, far, far_heard @ ..]) = (left, right) else { return None };
        let others: BTreeSet<&&str> = heard.iter().chain(far_heard).filter(|it| *it != own && *it != far).collect();
        (own != far && (heard.contains(far) || far_heard.contains(own)))
            .then(|| Cable { cards: [(*card).to_owned(), (*far_card).to_owned()], others: others.len() })
    };
    let mut cables: Vec<Cable> =
        ends[0].iter().flat_map(|left| ends[1].iter().filter_map(move |right| cable(left, right))).collect();
    cables.sort_by(|one, other| (one.others, &one.cards).cmp(&(other.others, &other.cards)));
    cables
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::succeeds;

    #[test]
    fn a_direct_cable_comes_before_a_switch_and_a_cable_to_elsewhere_is_none() {
        let first = succeeds(
            "eno2 fe80::12 fe80::12 fe80::22 fe80::99\neno3 fe80::13 fe80::13 fe80::23\neno4 fe80::14 fe80::14 fe80::98\n",
        );
        let second = succeeds("eth1 fe80::22 fe80::22 fe80::12\neth2 fe80::23 fe80::23\neth3 fe80::24 \n");
        let cable = |cards: [&str; 2], others| Cable { cards: cards.map(str::to_owned), others };
        assert_eq!(matched(&[first, second]), [cable(["eno3", "eth2"], 0), cable(["eno2", "eth1"], 1)]);
    }
}
