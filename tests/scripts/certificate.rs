//! User-supplied certificates for the web interface. Accepted certificates are checked with the real nginx.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::plan::template::Templates;

/// A root, an intermediate issuer and the page's certificate, and `issue NAME ISSUER OPTION...` for more.
const AUTHORITY: &str = r#"
issue() {
    name=$1 issuer=$2 && shift 2
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" -keyout "$name.key" -out "$name.crt" \
        ${issuer:+-CA "$issuer.crt" -CAkey "$issuer.key"} "$@"
}
[ -e page.crt ] || { issue root ''; issue middle root; issue page middle; }
cat page.crt middle.crt root.crt >certificate; cp page.key key
"#;

const NGINX: &str = "pid nginx.pid; error_log stderr; events {} http { access_log off; \
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t; \
    server { listen unix:socket ssl; ssl_certificate certificate.pem; ssl_certificate_key certificate.pem; } }";

struct Node(tempfile::TempDir);

impl Node {
    /// A node with hapair's own generated certificate.
    fn new() -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        let values = serde_json::json!({ "node": { "name": "node1" } });
        let script = Templates::load(None).unwrap().render("web/setup.tera", &values).unwrap();
        fs::write(node.0.path().join("setup"), script).unwrap();
        fs::write(node.0.path().join("nginx.conf"), NGINX).unwrap();
        node.run("sh ./setup certify '' ''").unwrap();
        node
    }

    fn run(&self, script: &str) -> Result<(), String> {
        let shell = duct::cmd!("sh", "-ec", script).dir(self.0.path());
        let output = shell.stderr_to_stdout().stdout_capture().unchecked().run().unwrap();
        output.status.success().then_some(()).ok_or_else(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Installs a certificate, after running the script `change` on a valid `certificate` and `key`.
    fn certify(&self, change: &str) -> Result<(), String> {
        self.run(&format!("{AUTHORITY}{change}")).unwrap();
        self.run("sh ./setup certify certificate key")
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }
}

#[test]
fn a_certificate_in_another_form_is_converted() {
    let (node, nginx) = (Node::new(), concat!(env!("CARGO_MANIFEST_DIR"), "/target/tools/web/usr/sbin/nginx"));
    for (change, length) in [
        ("openssl x509 -in page.crt -outform DER -out certificate", 1),
        ("openssl pkey -in page.key -outform DER -out key", 3),
        ("openssl pkcs12 -export -passout pass: -in certificate -inkey page.key -out key; cp key certificate", 3),
        ("cat root.crt middle.crt page.crt >certificate", 3),
        ("cat page.crt root.crt page.crt middle.crt >certificate", 3),
        ("printf %s \"$(cat page.crt)\" \"$(cat middle.crt)\" \"$(cat page.key)\" >certificate; cp certificate key", 2),
        (r"sed -i 's/$/\r/; s/^-----BEGIN/\xef\xbb\xbf&/' certificate key", 3),
        ("iconv -t UTF-16 page.crt >certificate", 1),
        ("sed -i 's/^/    /; G' certificate key", 3),
        ("openssl x509 -text -in page.crt >certificate; cat middle.crt >>key", 2),
    ] {
        assert_eq!(node.certify(change), Ok(()), "{change}");
        let expected = ["page.crt", "middle.crt", "root.crt"][..length].iter().chain(&["page.key"]);
        assert_eq!(node.read("certificate.pem"), expected.map(|name| node.read(name)).collect::<String>(), "{change}");
        assert_eq!(node.run(&format!("{nginx} -t -p \"$PWD\" -c nginx.conf")), Ok(()), "{change}");
        assert_eq!(node.run("sh ./setup is_certified certificate key"), Ok(()), "{change}");
    }
}

#[test]
fn a_certificate_that_would_not_load_leaves_the_working_one() {
    let node = Node::new();
    let working = node.read("certificate.pem");
    for (change, reason) in [
        ("truncate -s -200 certificate", "cut short"),
        ("{ cat page.crt; head -c 15 middle.crt; } >certificate", "cut short"),
        ("{ cat page.crt; sed 3d middle.crt; } >certificate", "cut short"),
        ("{ cat page.crt; sed 1d middle.crt; } >certificate", "cut short"),
        ("openssl x509 -in page.crt -outform DER | head -c 200 >certificate", "certificate"),
        ("openssl req -x509 -newkey rsa:1024 -nodes -subj /CN=weak -keyout key -out certificate", "key too small"),
        ("issue old middle -sha1; cp old.crt certificate; cp old.key key", "SHA-1"),
        ("issue old root -sha1; issue young old; cat young.crt old.crt >certificate; cp young.key key", "SHA-1"),
        ("openssl pkey -in page.key -aes256 -passout pass:word -out key", "passphrase"),
        ("openssl pkcs12 -export -passout pass:word -in page.crt -inkey page.key -out certificate", "password"),
        ("openssl crl2pkcs7 -nocrl -certfile page.crt -out certificate", "PKCS#7"),
        ("openssl x509 -in page.crt -key page.key -days 0 -out certificate", "has expired"),
        ("cp root.key key; cp page.crt certificate", "belongs to the key"),
        (": >certificate", "has no certificate"),
        ("rm key", "not a file"),
    ] {
        let said = node.certify(change).expect_err(change);
        assert!(said.contains(reason), "{change}: {said}");
        assert_eq!(node.read("certificate.pem"), working, "{change}");
        assert!(!node.0.path().join("new").exists() && node.run("sh ./setup is_certified certificate key").is_err());
    }
}
