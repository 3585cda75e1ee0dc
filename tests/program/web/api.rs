//! The API's resources and jobs, compared with the OpenAPI description.

use serde_json::{Value, json};

use super::simulated::Cluster;
use super::site::{Site, add_users};
use super::team::{assert_refused, body};
use crate::sshd::until;

/// Checks a response against its schema. Each field of the response has to be described.
fn assert_described(description: &Value, path: &str, response: &Value) {
    let mut document = description.clone();
    for schema in document["components"]["schemas"].as_object_mut().unwrap().values_mut() {
        schema["additionalProperties"] = json!(false);
    }
    let mut schema =
        description["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]["schema"].clone();
    schema["components"] = document["components"].take();
    let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
    compiler.add_resource("http://localhost/api", schema).unwrap();
    let index = compiler.compile("http://localhost/api", &mut schemas).unwrap();
    if let Err(error) = schemas.validate(response, index) {
        panic!("{path}: {error:#}\n{response}");
    }
}

#[test]
fn a_read_shows_what_a_job_has_done_in_the_described_types() {
    let cluster = Cluster::new();
    let [_, _, token] = &add_users(|script| cluster.on(1, script), "web");
    let (site, peer) = (Site::start(&cluster, 1), Site::start(&cluster, 2));
    let read = |site: &Site, path: &str| body(site.ask(&format!("GET /api/{path}"), &[token], ""));
    let post = |id: &str, values: Value| site.ask(&format!("POST /api/run/{id}"), &[token], &values.to_string());
    let run = |id: &str, values: Value| {
        let job = format!("jobs/{}", body(post(id, values))["id"]);
        until("the job has ended", || !read(&site, &job)["exit_code"].is_null());
        assert_eq!(read(&site, &job)["exit_code"], 0, "{}", read(&site, &job));
    };
    assert_eq!([&site, &peer].map(|site| read(site, "vms/web")["node"].clone()), ["node1"; 2]);
    run("vm-move", json!({"name": "web", "node": "node2"}));
    assert_eq!([&site, &peer].map(|site| read(site, "status")["vms"][0]["node"].clone()), ["node2"; 2]);
    run("vm-add", json!({"name": "shop", "vcpus": 2, "tpm": false, "image": "blank", "bridge": "none"}));
    assert_eq!(read(&peer, "vms/shop")["hardware"]["vcpus"], 2);
    assert_eq!(read(&site, "vms/shop/snapshots"), json!([]));
    run("vm-snapshot", json!({"name": "shop", "label": "one"}));
    assert!(read(&site, "vms/shop/snapshots")[0]["taken"].is_string());
    run(
        "settings-backup",
        json!({"repository": "/simulator/backups", "password": "geheim-vier", "keep-last": 2, "schedule": "never"}),
    );
    run("backup-vm", json!({"name": "shop"}));
    assert_eq!(read(&peer, "backups?vm=shop")[0]["vm_exists"], true);

    assert_refused(post("vm-remove", json!({"name": "shop"})), 422, "confirm: this operation needs a confirmation");
    assert_refused(post("vm-start", json!({"name": "none"})), 422, "there is no VM none");
    assert_refused(post("vm-change", json!({"name": "shop", "vcpus": 0})), 422, "\nvcpus: ");
    assert_refused(post("vm-rollback", json!({"name": "shop", "label": "one", "confirm": "shop"})), 409, "shop");

    let description = read(&site, "openapi.json");
    let check_all = || {
        for (path, _) in description["paths"]
            .as_object()
            .unwrap()
            .iter()
            .filter(|(path, it)| it["get"].is_object() && !path.contains("{id}"))
        {
            let (status, text) = site.ask(&format!("GET {}", path.replace("{name}", "shop")), &[token], "");
            if status != 503 {
                assert_described(&description, path, &body((status, text)));
            }
        }
    };
    check_all();
    cluster.lose_node2();
    until("the loss is seen", || read(&site, "status")["outage"].is_object());
    check_all();
}

#[test]
#[ignore = "needs openapi-python-client from PyPI: make prove NAME=web-api"]
fn a_generated_client_manages_a_vm() {
    let cluster = Cluster::new();
    let [_, _, token] = &add_users(|script| cluster.on(1, script), "web");
    let (site, root) = (Site::start(&cluster, 1), std::path::Path::new(env!("CARGO_MANIFEST_DIR")));
    let (folder, tools) = (site.folder.path(), root.join("target/tools/schemathesis/bin"));
    std::fs::write(folder.join("api.json"), body(site.ask("GET /api/openapi.json", &[token], "")).to_string()).unwrap();
    let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
    let generate = "generate --path api.json --meta none --output-path hapair_client --fail-on-warning".split(' ');
    duct::cmd(tools.join("openapi-python-client"), generate).env("PATH", path).dir(folder).run().unwrap();
    let script = root.join("tests/program/web/client.py");
    let client = duct::cmd!(tools.join("python"), script, &site.origin, token.rsplit(' ').next().unwrap());
    client.env("PYTHONPATH", folder).env("NO_PROXY", "*").run().unwrap();
    assert!(!cluster.on(2, "lvs --noheadings -o lv_full_name").contains("shop"));
}
