//! The OpenAPI description. Its operations are the buttons, whose fields come from the command line's definitions.

use serde_json::{Value, json};

use super::forms::Form;
use super::{roles, uploads};

fn schema_ref(schema: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{schema}")})
}

fn list_of(schema: &str) -> Value {
    json!({"type": "array", "items": schema_ref(schema)})
}

fn endpoint(id: &str, summary: &str, status: &str, schema: &Value) -> Value {
    let refusal =
        json!({"description": "Refused; the text says why", "content": {"text/plain": {"schema": {"type": "string"}}}});
    let success = json!({"description": "Accepted", "content": {"application/json": {"schema": schema}}});
    json!({"operationId": id, "summary": summary, "responses": {status: success, "4XX": refusal}})
}

/// The schema of an object in which all of these properties are required.
fn object(properties: &Value) -> Value {
    let names: Vec<_> = properties.as_object().into_iter().flat_map(|all| all.keys()).collect();
    json!({"type": "object", "required": names, "properties": properties})
}

pub(super) fn description(forms: &[Form]) -> Value {
    let (text, integer, flag) = (json!({"type": "string"}), json!({"type": "integer"}), json!({"type": "boolean"}));
    let in_path = |name: &str, schema: Value| json!([{"name": name, "in": "path", "required": true, "schema": schema}]);
    let mut upload = endpoint("upload", "Send an ISO or an image to this node", "201", &schema_ref("Upload"));
    let file = json!({"schema": {"type": "string", "format": "binary", "minLength": 1}});
    upload["requestBody"] = json!({"required": true, "content": {"application/octet-stream": file}});
    let mut paths = json!({
        "/api/status": {"get": endpoint("status", "As `hapair status --health --format json`", "200", &object(&json!({"healthy": flag})))},
        "/api/jobs": {"get": endpoint("jobs", "Your latest jobs on this node, without their output", "200", &list_of("Job"))},
        "/api/jobs/{id}": {
            "parameters": in_path("id", json!({"type": "integer", "minimum": 0, "maximum": usize::MAX})),
            "get": endpoint("job", "One job; it has ended when it has an exit code", "200", &schema_ref("Job")),
        },
        "/api/uploads": {"get": endpoint("uploads", "The files that were sent to this node", "200", &list_of("Upload"))},
        "/api/uploads/{name}": {
            "parameters": in_path("name", json!({"type": "string", "pattern": uploads::NAME})),
            "put": upload,
            "delete": endpoint("delete-upload", "Delete one; returns the rest", "200", &list_of("Upload")),
        },
    });
    let mut schemas = json!({
        "Upload": object(&json!({"name": text, "bytes": integer, "path": text})),
        "Preview": object(&json!({"command": text, "possible": flag, "messages": text, "plan": {"type": ["string", "null"]},
            "question": {"type": ["string", "null"], "description": "If there is one, the run needs its answer as `confirm`"}})),
        "Job": object(&json!({"id": integer, "user": text, "command": text, "activity": text, "output": {"type": "array", "items": text},
            "percent": {"type": ["number", "null"]}, "exit_code": {"type": ["integer", "null"]}})),
    });
    for form in forms {
        schemas[form.id] = form.schema();
        for (verb, status, result) in [("preview", "200", "Preview"), ("run", "202", "Job")] {
            let mut post = endpoint(&format!("{verb}-{}", form.id), &form.about, status, &schema_ref(result));
            post["tags"] = json!([if roles::is_for_operators(form.id) { "operator" } else { "administrator" }]);
            post["requestBody"] =
                json!({"required": true, "content": {"application/json": {"schema": schema_ref(form.id)}}});
            paths[format!("/api/{verb}/{}", form.id)] = json!({"post": post});
        }
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "hapair", "version": env!("CARGO_PKG_VERSION")},
        "security": [{"token": []}],
        "paths": paths,
        "components": {"schemas": schemas, "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
    })
}
