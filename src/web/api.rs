//! The OpenAPI description. Its operations are the buttons, whose fields come from the command line's definitions.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::{Value, json};

use super::forms::Form;
use super::{roles, uploads};

/// The requests that only read: the path, the operation's id, the type of the result, and a summary.
const READS: [[&str; 4]; 12] = [
    ["status", "status", "Status", "As `hapair status --health --format json`"],
    ["vms", "vms", "Vm[]", "All VMs"],
    ["vms/{name}", "vm", "VmWithAddresses", "One VM"],
    ["vms/{name}/snapshots", "snapshots", "Snapshot[]", "The snapshots of a VM, on the nodes that can be reached"],
    ["nodes", "nodes", "Node[]", "Both nodes"],
    ["pools", "pools", "Pool[]", "The pools for the VMs' disks"],
    ["backups", "backups", "Backup[]", "The backups in the repository, latest first"],
    ["events", "events", "Event[]", "The events, latest first"],
    ["users", "users", "User[]", "The users; for administrators"],
    ["jobs", "jobs", "Job[]", "Your latest jobs on this node, without their output"],
    ["jobs/{id}", "job", "Job", "One job; it has ended when it has an exit code"],
    ["uploads", "uploads", "Upload[]", "The files that were sent to this node"],
];

/// Expands the notation of `api.yaml` for a type.
fn schema(name: &str) -> Value {
    if let Some(inner) = name.strip_suffix('?') {
        return json!({"anyOf": [schema(inner), {"type": "null"}]});
    } else if let Some(inner) = name.strip_suffix("[]") {
        return json!({"type": "array", "items": schema(inner)});
    } else if let Some(inner) = name.strip_suffix("{}") {
        return json!({"type": "object", "additionalProperties": schema(inner)});
    }
    match name {
        "time" => json!({"type": "string", "format": "date-time"}),
        "string" | "integer" | "number" | "boolean" | "object" => json!({"type": name}),
        _ if name.contains('|') => json!({"type": "string", "enum": name.split('|').collect::<Vec<_>>()}),
        _ => json!({"$ref": format!("#/components/schemas/{name}")}),
    }
}

/// The schemas of `api.yaml`.
fn schemas() -> Result<Value> {
    let mut all: serde_yaml::Value = serde_yaml::from_str(include_str!("api.yaml"))?;
    all.apply_merge()?;
    let object = |fields: BTreeMap<String, String>| {
        let property = |(name, text): (&String, &String)| {
            let (kind, description) = text.split_once(' ').unwrap_or((text, ""));
            let mut property = schema(kind);
            if !description.is_empty() {
                property["description"] = json!(description);
            }
            (name.trim_end_matches('?').to_owned(), property)
        };
        let required: Vec<_> = fields.keys().filter(|name| !name.ends_with('?')).collect();
        json!({"type": "object", "required": required, "properties": fields.iter().map(property).collect::<Value>()})
    };
    let all: BTreeMap<String, _> = serde_yaml::from_value(all)?;
    Ok(all.into_iter().map(|(name, fields)| (name, object(fields))).collect())
}

fn endpoint(id: &str, summary: &str, status: &str, result: &str) -> Value {
    let text = |description: &str| json!({"description": description, "content": {"text/plain": {"schema": {"type": "string"}}}});
    let success = json!({"description": "Accepted", "content": {"application/json": {"schema": schema(result)}}});
    let responses = json!({
        status: success,
        "4XX": text("Refused. The text says why; a line about one field begins with the field's name and a colon"),
        "503": text("The nodes or the repository don't answer"),
    });
    json!({"operationId": id, "summary": summary, "responses": responses})
}

pub(super) fn description(forms: &[Form]) -> Result<Value> {
    let (mut paths, mut schemas) = (json!({}), schemas()?);
    for [path, id, result, summary] in READS {
        paths[format!("/api/{path}")]["get"] = endpoint(id, summary, "200", result);
    }
    paths["/api/jobs/{id}/cancel"]["post"] = endpoint("cancel-job", "Stop a job as soon as that is safe", "200", "Job");
    let mut upload = endpoint("upload", "Send an ISO or an image to this node", "201", "Upload");
    let file = json!({"schema": {"type": "string", "format": "binary", "minLength": 1}});
    upload["requestBody"] = json!({"required": true, "content": {"application/octet-stream": file}});
    paths["/api/uploads/{name}"] = json!({"put": upload, "delete": endpoint("delete-upload", "Delete an upload; returns the rest", "200", "Upload[]")});
    for (list, place, name, schema) in [
        ("vms/{name} vms/{name}/snapshots", "path", "name", json!({"type": "string", "minLength": 1})),
        ("jobs/{id} jobs/{id}/cancel", "path", "id", json!({"type": "integer", "minimum": 0, "maximum": usize::MAX})),
        ("uploads/{name}", "path", "name", json!({"type": "string", "pattern": uploads::NAME})),
        ("backups events", "query", "vm", json!({"type": "string"})),
    ] {
        for path in list.split(' ') {
            paths[format!("/api/{path}")]["parameters"] =
                json!([{"name": name, "in": place, "required": place == "path", "schema": schema}]);
        }
    }
    for form in forms {
        let id = form.id();
        schemas[id] = form.schema();
        for (verb, status, result) in [("preview", "200", "Preview"), ("run", "202", "Job")] {
            let mut post = endpoint(&format!("{verb}-{id}"), &form.about, status, result);
            post["tags"] = json!([if roles::is_for_operators(id) { "operator" } else { "administrator" }]);
            post["requestBody"] = json!({"required": true, "content": {"application/json": {"schema": schema(id)}}});
            paths[format!("/api/{verb}/{id}")] = json!({"post": post});
        }
    }
    Ok(json!({
        "openapi": "3.1.0",
        "info": {"title": "hapair", "version": env!("CARGO_PKG_VERSION")},
        "security": [{"token": []}],
        "paths": paths,
        "components": {"schemas": schemas, "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
    }))
}
