//! The variable `fencing`.

use serde_json::{Value, json};

use crate::answers::fencing::timeout_parameters;
use crate::answers::{Answers, Bmc, FencingMethod};
use crate::node::At;
use crate::pair::fencing::{identity, object, redfish, sbd};

pub(super) fn variables(answers: &Answers) -> Value {
    let (fencing, nodes) = (&answers.fencing, answers.names());
    let mut variables = method_variables(&fencing.method);
    variables["accept_unsafe"] = json!(fencing.accept_unsafe_ssh);
    // A shell snippet for the step `stonith`. The preflight and `status` use the same snippet.
    variables["softdog"] = json!(sbd::SOFTDOG);
    variables["pinned_agent"] = json!({"name": redfish::PINNED_AGENT, "script": redfish::PINNED_SCRIPT});
    variables["accept_softdog"] = json!(fencing.accept_unsafe_softdog);
    variables["skip_proof"] = json!(fencing.skip_proof);
    variables["replace"] = json!(fencing.replace);
    variables["self_reset"] = json!(fencing.method.watchdog().unwrap_or_default());
    variables["delayed"] = json!(object::delayed_device_id(&fencing.method, nodes[0]).unwrap_or_default());
    variables["second_device"] = json!(object::delayed_device_id(&fencing.method, nodes[1]).unwrap_or_default());
    variables["first"] = first_level(answers);
    let all = At::BOTH.map(|at| bmcs(&fencing.method, at));
    let addresses = all.iter().filter_map(Value::as_array).flatten().filter_map(|bmc| bmc["address"].as_str());
    variables["bmc_addresses"] = json!(addresses.collect::<Vec<_>>().join(" "));
    variables["objects"] = json!(object::ids(&fencing.method, nodes).join(" "));
    // As text, since templates do not render a list as JSON.
    variables["bmcs"] = At::BOTH.iter().map(|at| bmcs(&fencing.method, *at).to_string()).collect();
    variables["identity_queries"] = json!(json!(At::BOTH.map(|at| identity::queries(answers, at.peer()))).to_string());
    variables
}

/// The devices whose duration the fencing test measures, and the timeout in seconds that `templates/cib` gives them.
fn first_level(answers: &Answers) -> Value {
    let (method, levels) = (&answers.fencing.method, answers.fencing.method.individual_methods());
    let is_followed = levels.get(1).is_some_and(|next| !matches!(next, FencingMethod::Manual));
    let usual = match levels.first() {
        Some(first) if method.watchdog().is_some() => first.seconds_before_watchdog(),
        _ if is_followed => 40,
        _ => 120,
    };
    let is_timed = |at: &At| match levels.first() {
        Some(FencingMethod::Agent { nodes, .. }) => nodes[*at].iter().all(|(name, _)| name != "pcmk_reboot_timeout"),
        first => matches!(first, Some(FencingMethod::Ipmi { .. })),
    };
    let level = if matches!(method, FencingMethod::Levels { .. }) { "1-" } else { "" };
    let devices = At::BOTH.into_iter().filter(is_timed).map(|at| format!("fence-{level}{} ", answers.names()[at]));
    json!({"devices": devices.collect::<String>(), "usual": usual * answers.timeout_factor(), "followed": is_followed})
}

/// The BMCs that power a node off. Each has the part of its device id that follows `fence-`
/// (`templates/cib/fencing-*`).
fn bmcs(method: &FencingMethod, at: At) -> Value {
    let of = |method: &FencingMethod, device: &str| {
        let FencingMethod::Ipmi { nodes } = method else { return None };
        let mut words = nodes[at].variables();
        words["device"] = json!(device);
        if let (None, Some(words)) = (&nodes[at].privilege, words.as_object_mut()) {
            words.remove("privilege");
        }
        Some(words)
    };
    match method {
        FencingMethod::Levels { methods } => {
            methods.iter().enumerate().filter_map(|(n, method)| of(method, &format!("{}-", n + 1))).collect()
        }
        method => of(method, "").into_iter().collect(),
    }
}

fn method_variables(method: &FencingMethod) -> Value {
    let mut variables = json!({ "method": method.name(), "seconds": method.seconds_before_watchdog() });
    match method {
        FencingMethod::Ipmi { nodes } => {
            variables["nodes"] = nodes.iter().map(Bmc::variables).collect();
        }
        FencingMethod::Sbd { devices, watchdog } => {
            variables["devices"] = json!(devices);
            variables["watchdog"] = json!(watchdog);
        }
        FencingMethod::Watchdog { watchdog } => variables["watchdog"] = json!(watchdog),
        FencingMethod::Agent { name, nodes } => {
            variables["agent"] = json!(if redfish::pins(method) { redfish::PINNED_AGENT } else { name });
            variables["nodes"] = nodes
                .iter()
                .map(|parameters| {
                    let one = |name: &str, value: &str| json!({"name": name, "value": value});
                    let given = |limit: &str| parameters.iter().any(|(name, _)| name == limit);
                    let limits = timeout_parameters(name).iter().filter(|(limit, _)| !given(limit));
                    json!({
                        "parameters": parameters.iter().map(|(name, value)| one(name, value.reveal())).collect::<Vec<_>>(),
                        "limits": limits.map(|(name, value)| one(name, value)).collect::<Vec<_>>(),
                    })
                })
                .collect();
        }
        FencingMethod::Levels { methods } => {
            variables["methods"] = methods.iter().map(method_variables).collect();
        }
        FencingMethod::Ssh | FencingMethod::Manual => {}
    }
    variables
}
