# make rehearse      the main job, for real, on two throw-away machines (15 to 20 minutes); ARGS=--with-apt installs every package with apt
# make rehearse-xen  the same under real Xen in QEMU (minutes with KVM, one to two hours emulated)
# make rehearse-kvm  the same with KVM in place of Xen (minutes with KVM, half an hour emulated)
# make test          all tests and lints that need no pair of machines
# make check         of those: format, lints, generated pages (`make docs` writes them)
# make tests         of those: the unit and integration tests
# make test-often    the same 20 times, several at a time, so that every core is busy (TIMES=N): none may fail
# make case NAME=a   a case on the simulated pair (seconds); also make kills, histories, history and replay: docs/simulated-pair.md
# make proofs        lists the proofs of tests/proofs.yaml, the stalest first
# make prove         runs the stalest for an hour (MINUTES=N), or NAME='a b', and records each pass
# make matrix        the same for PART=name, or for all proofs but those in QEMU (days); make matrix-xen runs those
# make soak SEED=n   a drawn sequence of failures and planned work on a saved pair with four real guests; docs/soak.md has the options
# make scenario NAME='a b'  scenarios of tests/scenarios and events of the soak, on such a pair; docs/scenarios.md has them and the options
# make machines      starts such a pair and leaves it running, for `make scenario MACHINES=target/machines`
# make drill         the drill, all its parts, on two throw-away machines; its page is drill.html (an hour and a half)
# make bench         a second install and `status` beside a shell script and a playbook, on two throw-away machines (ROUNDS=N);
#                    before that, the commands that need no node, and the overview of `hapair web`; after it, a backup beside bare restic,
#                    takeovers beside a pair that is configured by hand, a dozen VMs, and the disks beside plain DRBD (hours)
# make bench-list    one of those: `vm list` beside `crm_mon` over SSH, on a saved pair (minutes)
# make bench-status  one of those: `status` and `status --health` beside `crm_mon` over SSH, on a saved pair (minutes)
# make bench-sample  one of those: a sample of twelve guests beside `virsh domstats`, on a saved pair (minutes)
# make bench-add     one of those: `vm add` of a blank disk beside the bare commands, on a saved pair (minutes for each round)
# make bench-resync  one of those: a guest's synced write during one resync and during twelve, on a saved pair (minutes)
# make bench-scattered  one of those: writes all over 8 GiB, by QEMU's kind of I/O and the size of DRBD's activity log (minutes)
# make bench-import  one of those: an import beside `qemu-img convert`, and its cut-over beside `vm start`, on a saved pair (minutes)
# make bench-bond    one of those: a guest's slowest synced write while a member of its bond fails, on a saved pair (minutes)
# make bench-encryption  one of those: writes with encrypted disks and link, beside a mirror by hand and no encryption (a quarter of an hour)
# make bench-install one of those: a first install beside the script that `plan --format sh` prints (two installs for each round)
# make bench-ocfs2   one of those: a failover with OCFS2, with `timing: fast` and `patient`, on a saved pair (a quarter of an hour)
# make bench-backup  one of those: backups of 100 GiB and 1 TiB disks beside bare restic
# make bench-dozen   one of those: adding nine VMs and a takeover with twelve, beside the bare commands (an hour with ROUNDS=1)
# make bench-bare    one of those: from power-on to an installed system, with hapair's image and with debootstrap and apt (40 minutes emulated)
# make bare NAME=a   a proof of tests/bare, on two QEMU servers with blank disks: console, unattended, encrypted, refusals or replace (up to an hour emulated)
# make guards        what a device may hold x destructive actions x consent, on real devices in one machine: the table
# make fresh         `make check` in a new Debian with nothing but git, curl, make and this machine's Rust: RELEASE=bookworm|trixie,
#                    TARGET=check|tests|test|rehearse|try-install
# make deb           the package, target/debian/hapair_*.deb: built on Debian 12 it installs on Debian 12 and 13 and Ubuntu 24.04
# make try-deb       installs it in a new Debian 12 and 13, begins the wizard and removes it
# make try-install   without a package: `cargo install --git`, and a rehearsal from another folder
# make release       the package, the bootable image, the sources and their checksums, in target/dist/; of any commit
# make screenshots   pictures of `hapair web` on simulated nodes, in target/tmp/screenshots; one of them is the README's
# make deny          licences and bans of the dependencies

CARGO ?= cargo
# Another emulator for rehearse-xen: make rehearse-xen QEMU=/path/to/qemu-system-x86_64
QEMU ?=
# More options of hapair rehearse: make rehearse ARGS="--keep"
ARGS ?=
MINUTES ?= 60
TIMES ?= 20
ROUNDS ?= 5
RELEASE ?= bookworm
TARGET ?= check
SEED ?= 1
EVENTS ?= 30
LAYOUT ?= drbd-per-vm
export CARGO

BUILT = $(or $(CARGO_TARGET_DIR),target)
# With a test program among its targets, cargo builds the dependencies as the tests need them. Otherwise half of them are built twice.
BUILD = $(CARGO) build --bins --examples
export SIMULATOR_PROGRAM = $(abspath $(BUILT))/debug/examples/simulator
BEGAN := $(shell date +%s)
PROVE = $(BUILT)/debug/examples/prove --began $(BEGAN)
# Machines without a pair, on which a small service stands in for each VM.
STAND_INS = --engine uml --lab stand-in --preinstalled

# The targets that have the name of a folder.
.PHONY: docs tests

rehearse:
	tests/tools rehearse
	@echo "building hapair; the first build takes some minutes" >&2
	$(BUILD)
	@echo "packages and build: $$(($$(date +%s) - $(BEGAN))) s" >&2
	$(BUILT)/debug/hapair rehearse --engine auto $(ARGS)
	@echo "with packages, build and the machines' image: $$(($$(date +%s) - $(BEGAN))) s" >&2

rehearse-xen:
	tests/tools rehearse-xen
	$(BUILD)
	$(BUILT)/debug/hapair rehearse --engine qemu $(if $(QEMU),--qemu $(QEMU)) $(ARGS)

rehearse-kvm:
	$(MAKE) rehearse-xen ARGS="--answers tests/examples/kvm.yaml $(ARGS)"

test: test-programs
	$(PROVE) suite 'make lint'

tests: test-programs
	$(PROVE) suite

test-programs:
	tests/tools test
	$(BUILD) --tests

test-often: test-programs
	tests/often $(TIMES)

check: lint
	$(CARGO) test --quiet --test files --example prove -- is_current

lint:
	tests/tools check
	$(CARGO) fmt --check
	tests/shellcheck
	$(CARGO) clippy --all-targets -- -D warnings

docs:
	$(BUILD)
	$(PROVE) page
	UPDATE_DOCS=1 $(CARGO) test --quiet --test files -- is_current

proofs:
	@$(BUILD)
	@$(PROVE) list

prove: test-programs
	$(PROVE) run --minutes $(MINUTES) $(NAME)

matrix: test-programs
	$(PROVE) run $(or $(PART),none fresh saved)

matrix-xen: test-programs
	$(PROVE) run qemu

figures guards xen-guest own-kernel: test-programs
	$(PROVE) run $@

case: TEST = each_case_has_its_log
kills: TEST = if_hapair_is_killed
histories: TEST = no_seeded_history
history: TEST = the_named_events
case kills histories history:
	tests/tools rehearse
	$(BUILD) --test soak
	$(CARGO) test --quiet --test soak -- --include-ignored $(TEST)

replay:
	$(if $(NAME),,$(error say which, such as NAME=takeover; there are: $(notdir $(wildcard tests/cases/*))))tests/tools soak
	$(BUILD) --test soak
	tests/lab/run --command $(CARGO) test --quiet --offline --test soak -- --ignored --nocapture the_log_is_as_expected

soak:
	tests/tools soak
	$(BUILD)
	GUESTS="$(or $(GUESTS),4)" SEED="$(SEED)" EVENTS="$(EVENTS)" tests/lab/run $(REPLAY)

scenario:
	$(if $(NAME),,$(error say which, such as NAME=backup; there are: $(notdir $(wildcard tests/scenarios/*))))tests/tools soak
	$(BUILD)
	tests/lab/run $(NAME)

machines:
	tests/tools soak
	$(BUILD)
	KEEP=1 tests/lab/run --command true

bare:
	tests/tools bare
	tests/lab/redfish-tools
	$(BUILD)
	tests/bare/run $(NAME)

drill:
	tests/tools rehearse
	tests/rehearsal/run --engine uml --layout $(LAYOUT) --preinstalled --drill --drill-report drill.html

BENCH = PROGRAM=$(BUILT)/release/hapair ROUNDS=$(ROUNDS) tests/lab/run --command
BENCH_BACKUP = FRESH="--engine uml --answers tests/bench/backup.yaml --spare-gib 1450" $(BENCH) tests/bench/backup
BENCH_IMPORT = tests/lab/packages sources syslinux,mtools,sshfs && \
	FRESH="--engine uml --answers tests/lab/ipmi.yaml --spare-gib 30" $(BENCH) tests/bench/import
BENCH_INSTALL = PROGRAM=$(BUILT)/release/hapair ROUNDS=$(ROUNDS) tests/bench/install
BENCH_DOZEN = FRESH="--engine uml --answers tests/bench/dozen.yaml" $(BENCH) tests/bench/dozen

bench: test-programs
	tests/tools bench
	$(CARGO) build --release
	tests/bench/offline $(BUILT)/release/hapair $(ROUNDS)
	PROGRAM=$(abspath $(BUILT))/release/hapair ROUNDS=$(ROUNDS) $(CARGO) test --quiet --test program -- --ignored --nocapture web::bench
	FRESH="$(STAND_INS) --layout ocfs2" $(BENCH) tests/bench/run
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/list
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/status
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/sample
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/add
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/resync
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/scattered
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/bond
	$(BENCH_IMPORT)
	$(BENCH_INSTALL)
	$(BENCH_BACKUP)
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/takeover
	LAYOUT=ocfs2 $(BENCH) tests/bench/ocfs2-failover
	$(BENCH_DOZEN)
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/disks
	LAYOUT=ocfs2 $(BENCH) tests/bench/disks
	$(MAKE) bench-encryption bench-bare

bench-bare:
	tests/tools bare
	$(CARGO) build --release
	PROGRAM=$(abspath $(BUILT))/release/hapair tests/bench/bare

bench-dozen:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_DOZEN)

bench-backup:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_BACKUP)

bench-import:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_IMPORT)

bench-ocfs2:
	tests/tools soak
	$(CARGO) build --release
	LAYOUT=ocfs2 $(BENCH) tests/bench/ocfs2-failover

bench-install:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_INSTALL)

bench-encryption: export WITNESS = levels
bench-list bench-status bench-sample bench-add bench-resync bench-scattered bench-bond bench-encryption: bench-%:
	tests/tools soak
	$(CARGO) build --release
	LAYOUT=$(LAYOUT) $(BENCH) tests/bench/$*

screenshots: test-programs
	$(CARGO) test --quiet --test program -- --ignored --nocapture web::screenshots
	cp $(BUILT)/tmp/screenshots/healthy-1200-light.png docs/web.png

fresh:
	tests/tools fresh
	tests/fresh $(RELEASE) "$(TARGET)"

deny:
	command -v cargo-deny >/dev/null || $(CARGO) install --locked cargo-deny
	$(CARGO) deny check bans licenses sources

# A commit after a release has a higher version, so that apt takes the newer of two packages.
VERSION = $(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)$(shell \
	git describe --exact-match --match 'v*' >/dev/null 2>&1 || TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M --format=+%cd.%h 2>/dev/null)

deb:
	tests/tools deb
	command -v cargo-deb >/dev/null || $(CARGO) install --locked cargo-deb
	$(CARGO) build --locked --release
	rm -rf target/package $(BUILT)/debian/hapair_*.deb
	$(BUILT)/release/hapair man target/package/man
	for shell in bash zsh fish; do $(BUILT)/release/hapair completions $$shell >target/package/hapair.$$shell || exit 1; done
	$(CARGO) deb --locked --no-build --deb-version $(VERSION)-1

try-deb: deb
	tests/package $(BUILT)/debian/hapair_*.deb

try-install:
	tests/install

release:
	git diff --quiet HEAD || { echo "a release is made of a commit: commit what is changed here first" >&2; exit 1; }
	$(MAKE) deb
	rm -rf target/dist && mkdir -p target/dist
	cp $(BUILT)/debian/hapair_*.deb target/dist/
	tests/tools image
	$(BUILT)/release/hapair image --platform debian-12 --out target/dist/hapair-$(VERSION).iso
	git archive --prefix=hapair-$(VERSION)/ --output=target/dist/hapair-$(VERSION).tar.gz HEAD
	cd target/dist && sha256sum hapair* >SHA256SUMS && cat SHA256SUMS
