//! apt and dpkg. A package is a name and a version, without files. Debian has every package; a source in a folder may offer newer ones.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

use crate::call::{Call, Options, Reply, unknown};
use crate::machine::Machine;

/// The installed packages, with their versions.
pub(crate) type Packages = BTreeMap<String, String>;

const DEBIAN_13: &str =
    "PRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\nID=debian\nVERSION_ID=\"13\"\nVERSION_CODENAME=trixie\n";

/// The version that the sources have of a package.
fn candidate(machine: &Machine, sources: &str, name: &str) -> String {
    let folders = sources.split_whitespace().filter_map(|word| word.strip_prefix("file:"));
    let index: String = folders.map(|folder| machine.read(&format!("{folder}/Packages"))).collect();
    let own = index.split_once(&format!("Package: {name}\nVersion: ")).and_then(|(_, rest)| rest.lines().next());
    let [old, new] = match name {
        "pacemaker" => ["2.1.5-1", "3.0.0-2"],
        "drbd-utils" => ["9.22.0-1", "9.22.0-1.2"],
        _ if name.starts_with("qemu") => ["1:7.2+dfsg-7", "1:10.0.2+ds-2"],
        _ => ["12", "13"],
    };
    own.unwrap_or(if sources.contains(" trixie ") { new } else { old }).to_owned()
}

fn sources(machine: &Machine, options: &Options<'_>) -> String {
    let folder = options.setting("-o", "Dir::Etc::SourceParts").unwrap_or("/etc/apt/sources.list.d");
    let parts: String = machine.list(folder).iter().map(|name| machine.read(&format!("{folder}/{name}"))).collect();
    machine.read(options.setting("-o", "Dir::Etc::SourceList").unwrap_or("/etc/apt/sources.list")) + &parts
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    let boot = call.boot();
    match (call.program(), &call.words()[..]) {
        ("apt-get" | "apt-cache", _) => apt(call),
        ("dpkg", ["--audit" | "--print-foreign-architectures"] | [.., "--configure", "-a"]) => Ok(Reply::OK),
        ("dpkg", ["--print-architecture"]) => Ok(Reply::line("amd64")),
        ("dpkg", ["-i", file]) => {
            let about = boot.run(&["dpkg-deb", "--show", &format!("{}/{file}", call.request.folder)])?.output;
            let (name, version) = about.trim().split_once('\t').context("that is no package")?;
            boot.query(|world| world.machines[boot.node].disks.packages.insert(name.to_owned(), version.to_owned()))?;
            Ok(Reply::OK)
        }
        // Imitate what the packages' maintainer scripts do through deb-systemd-invoke.
        ("dpkg-reconfigure", ["-f", "noninteractive", names @ ..]) => {
            let restart =
                r#"for name; do policy-rc.d "$name.service" restart; [ $? = 101 ] || systemctl restart "$name"; done"#;
            boot.run(&[&["sh", "-c", restart, "sh"], names].concat())
        }
        ("dpkg-query", ["-W", "-f", format, names @ ..]) => boot.query(|world| {
            let packages = &world.machines[boot.node].disks.packages;
            let format = format
                .replace("\\n", "\n")
                .replace("${Status}", "install ok installed")
                .replace("${db:Status-Status}", "installed");
            let show =
                |name: &&str| Some(format.replace("${Package}", name).replace("${Version}", packages.get(*name)?));
            let is_one_missing = names.iter().any(|name| !packages.contains_key(*name));
            Reply { output: names.iter().filter_map(show).collect(), ..Reply::OK.with_code(is_one_missing.into()) }
        }),
        ("dpkg-query", ["-W", names @ ..]) => {
            boot.run(&[&["dpkg-query", "-W", "-f", "${Package}\t${Version}\n"], names].concat())
        }
        _ => unknown(),
    }
}

fn apt(call: &Call) -> Result<Reply> {
    let known = "-f|--fix-broken -o= -q|-qq -s|--simulate -y|--yes --download-only --ignore-hold --no-all-versions --no-install-recommends \
                 --no-remove --print-uris --with-new-pkgs";
    let (boot, options) = (call.boot(), call.options(known)?);
    let [verb, names @ ..] = &options.operands[..] else { return unknown() };
    let is_for_real = !options.has("-s") && !options.has("--download-only");
    if is_for_real && verb.ends_with("upgrade") {
        boot.sleep(10)?;
    }
    boot.query(|world| {
        let machine = &mut world.machines[boot.node];
        machine.disks.packages.entry("base-files".to_owned()).or_insert_with(|| "12".to_owned());
        let (sources, installed) = (sources(machine, &options), &machine.disks.packages);
        let named = names.iter().copied();
        let wanted: Vec<&str> = match *verb {
            "update" | "check" => return Ok(Reply::OK),
            "policy" => {
                return Ok(Reply::lines(
                    named.map(|name| format!("{name}:\n  Candidate: {}", candidate(machine, &sources, name))),
                ));
            }
            "show" => return Ok(Reply::lines(named.map(|name| format!("Package: {name}\nInstalled-Size: 100\n")))),
            "install" => named.collect(),
            "upgrade" | "dist-upgrade" => named.chain(installed.keys().map(String::as_str)).collect(),
            _ => return unknown(),
        };
        let mut new: Packages =
            wanted.into_iter().map(|name| (name.to_owned(), candidate(machine, &sources, name))).collect();
        new.retain(|name, version| installed.get(name) != Some(version));
        if options.has("--print-uris") {
            // A simulated node has no package in apt's cache.
            let uri =
                |(name, version)| format!("'http://deb.debian.org/debian/{name}.deb' {name}_{version}_amd64.deb 100");
            return Ok(Reply::lines(new.iter().map(uri)));
        }
        let old = |name| installed.get(name).map(|version| format!("[{version}] ")).unwrap_or_default();
        let reply = Reply::lines(
            new.iter().map(|(name, version)| format!("Inst {name} {}({version} Debian [amd64])", old(name))),
        );
        if is_for_real {
            if new.contains_key("nut-server") {
                machine.link("/usr/local/bin/stat", "/usr/lib/real/stat-with-nut")?;
            }
            machine.disks.packages.append(&mut new);
            if *verb == "dist-upgrade" && sources.contains(" trixie ") {
                machine.write("/usr/lib/os-release", DEBIAN_13)?;
            }
        }
        Ok(reply)
    })?
}
