# make rehearse      the main job, for real, on two throw-away machines (a quarter of an hour); ARGS=--with-apt installs every package with apt
# make rehearse-xen  the same under real Xen in QEMU (minutes with KVM, one to two hours emulated)
# make rehearse-kvm  the same with KVM in place of Xen (minutes with KVM, half an hour emulated)
# make test          all tests: `make check`, then `make tests` beside the rehearsals on two machines
# make check         format, lints, generated pages (seconds from a warm build)
# make tests         the unit and integration tests alone
# make test-often    the same 20 times, several at a time, so that every core is busy (TIMES=N): none may fail
# make soak SEED=n   a drawn sequence of failures and planned work on a saved pair with four real guests; docs/soak.md has the options
# make scenario NAME='a b'  scenarios of tests/scenarios and events of the soak, on such a pair; docs/scenarios.md has them and the options
# make machines      starts such a pair and leaves it running, for `make scenario MACHINES=target/machines`
# make matrix PART=name  one part of the proofs that take long (each under an hour); docs/proofs.md says what touches which.
#                    The kill, power and undo parts take LAYOUT=drbd-per-vm|ocfs2, as make drill does
# make matrix        all of them, one after the other (most of a day)
# make matrix-xen    the power of each QEMU machine cut in the steps that need Xen, SBD there, the install on a node itself, VMs
#                    moved live and killed, the pair built by hand with the printed script (hours emulated)
# make xen-guest     one of those: a guest under Xen, on a bridge that hapair has made, and its console
# make drill         the drill, all its parts, on two throw-away machines; its page is drill.html (an hour and a half)
# make bench         a second install and `status` beside a shell script and a playbook, on two throw-away machines (ROUNDS=N);
#                    before that, the commands that need no node, and the overview of `hapair web`; after it, a backup beside bare restic,
#                    takeovers beside a pair that is configured by hand, a dozen VMs, and the disks beside plain DRBD (hours)
# make bench-list    one of those: `vm list` beside `crm_mon` over SSH, on a saved pair (minutes)
# make bench-sample  one of those: a sample of twelve guests beside `virsh domstats`, on a saved pair (minutes)
# make bench-backup  one of those: backups of 100 GiB and 1 TiB disks beside bare restic
# make bench-dozen   one of those: adding nine VMs and a takeover with twelve, beside the bare commands (an hour with ROUNDS=1)
# make guards        what a device may hold x destructive actions x consent, on real devices in one machine: the table
# make fresh         `make check` in a new Debian with nothing but git, curl, make and this machine's Rust: RELEASE=bookworm|trixie,
#                    TARGET=check|tests|test|rehearse|try-install
# make deb           the package, target/debian/hapair_*.deb: built on Debian 12 it installs on Debian 12 and 13 and Ubuntu 24.04
# make try-deb       installs it in a new Debian 12 and 13, begins the wizard and removes it
# make try-install   without a package: `cargo install --git`, and a rehearsal from another folder
# make release       the package, the sources and their checksums, in target/dist/; of any commit
# make screenshots   pictures of `hapair web` on simulated nodes, in target/tmp/screenshots; one of them is the README's
# make deny          licences and bans of the dependencies

CARGO ?= cargo
# Another emulator for rehearse-xen: make rehearse-xen QEMU=/path/to/qemu-system-x86_64
QEMU ?=
# More options of hapair rehearse: make rehearse ARGS="--keep"
ARGS ?=
PART ?=
TIMES ?= 20
ROUNDS ?= 5
RELEASE ?= bookworm
TARGET ?= check
SEED ?= 1
EVENTS ?= 30
LAYOUT ?= drbd-per-vm
PLATFORM ?= debian-12
NAME ?=
# Without Xen the first step that installs anything, and it installs all. What is done to apt-get and dpkg in mid-work is seen only
# where the packages are not there from the start.
INSTALLING = drbd-module

MATRIX = CARGO="$(CARGO)" tests/rehearsal/run
REHEARSE = $(MATRIX) --engine uml
# With one mirror for all VMs, written by both nodes.
SHARED = $(REHEARSE) --layout ocfs2
EITHER = $(REHEARSE) --layout $(LAYOUT)
LAB = CARGO="$(CARGO)" LAYOUT="$(LAYOUT)" PLATFORM="$(PLATFORM)" tests/lab/run
SCENARIO = $(MAKE) --no-print-directory scenario
# Machines without a pair, on which a small service stands in for each VM.
STAND_INS = --engine uml --lab stand-in --preinstalled
# The parts of the matrix; docs/proofs.md says what each proves.
PARTS = figures guards heartbeat wizard undo kill-actions kill-packages power-disks power-mount power-cluster power-packages \
	silence mixed-up-bmcs by-hand on-node in-use per-vm agent levels sbd ssh away-12 away-13 away-with-bmc upgrade bridges first-vm installed web web-daily \
	everyday own-configuration office devices backups backup-rounds backup-fire backup-s3 redfish maintenance release new-blocks witness cuts saturation

.PHONY: soak scenario machines bench-list bench-sample bench-backup bench-dozen rehearse rehearse-xen rehearse-kvm matrix matrix-xen xen-guest own-kernel figures bench guards drill test test-programs tests tests-rehearsal test-often check docs screenshots deny fresh \
	deb try-deb try-install release \
	$(PARTS:%=part-%) $(PROGRAMS:%=tests-%)

rehearse:
	tests/tools rehearse
	$(CARGO) run --quiet -- rehearse --engine auto $(ARGS)

rehearse-xen:
	QEMU="$(QEMU)" tests/tools rehearse-xen
	$(CARGO) run --quiet -- rehearse --engine qemu $(if $(QEMU),--qemu $(QEMU)) $(ARGS)

rehearse-kvm:
	$(MAKE) rehearse-xen ARGS="--answers tests/examples/kvm.yaml $(ARGS)"

# One after the other also under make -j: each needs the memory of two machines.
matrix:
	$(if $(filter-out $(PARTS),$(PART)),$(error there is no part $(PART); the parts are $(PARTS)))tests/tools test
	@for part in $(if $(PART),$(PART),$(PARTS)); do \
		echo "matrix: $$part" >&2; \
		$(MAKE) --no-print-directory part-$$part || exit 1; done

part-figures: figures
part-guards: guards
part-heartbeat:
	$(CARGO) test --test machines -- --ignored --nocapture heartbeat_takes
part-wizard:
	$(CARGO) test --test program --no-run
	FRESH="$(STAND_INS)" $(LAB) --command $(CARGO) test --offline --test program -- --ignored --nocapture two_machines
part-undo:
	$(EITHER) --preinstalled --fault kill-steps --no-outage --undo
part-kill-actions:
	$(EITHER) --preinstalled --fault kill-actions
part-kill-packages:
	$(EITHER) --with-apt --fault kill-actions --fault-in $(INSTALLING)
part-power-disks:
	$(EITHER) --preinstalled --fault power --fault-in hosts,partition,drbd-module,o2cb,drbd-resource,drbd-sync
part-power-mount:
	$(EITHER) --preinstalled --fault power --fault-in drbd-promote,mkfs,mount,ssh-keys,messaging
part-power-cluster:
	$(EITHER) --preinstalled --fault power --fault-in cib-bootstrap,stonith,boot,vms,verify
part-power-packages:
	$(EITHER) --with-apt --fault power --fault-in $(INSTALLING)
part-silence:
	$(SHARED) --preinstalled --fault silence
	$(SHARED) --preinstalled --fault long-silence --fault-in drbd-resource,messaging
part-mixed-up-bmcs:
	$(SHARED) --preinstalled --swap-bmcs
part-by-hand:
	$(SHARED) --preinstalled --by-hand
part-on-node:
	$(SHARED) --preinstalled --on-node
part-in-use:
	$(SHARED) --preinstalled --in-use --no-outage
part-per-vm:
	$(REHEARSE) --preinstalled --answers tests/answers/good/per-vm.yaml --in-use --drill --platform debian-12
	$(REHEARSE) --preinstalled --answers tests/answers/good/per-vm.yaml --in-use --platform debian-13
part-agent part-levels part-sbd part-ssh: part-%:
	$(REHEARSE) --preinstalled --answers tests/answers/good/$*.yaml --platform debian-12
	$(REHEARSE) --preinstalled --answers tests/answers/good/$*.yaml --platform debian-13
part-away-12 part-away-13: part-away-%:
	$(SHARED) --preinstalled --platform debian-$* --away power,cable,halt --away-for 600
part-away-with-bmc:
	$(REHEARSE) --preinstalled --answers tests/answers/good/levels.yaml --away mains --away-for 600 --platform debian-12
	$(REHEARSE) --preinstalled --answers tests/answers/good/levels.yaml --away mains --away-for 600 --platform debian-13
part-bridges part-first-vm: part-%:
	tests/tools guests
	$(SCENARIO) NAME=$*
part-installed:
	$(SCENARIO) NAME=installed
	$(SCENARIO) NAME=installed PLATFORM=debian-13
part-web:
	$(CARGO) test --test program --no-run
	$(LAB) --command $(CARGO) test --quiet --offline --test program -- --ignored --nocapture web::machines
part-web-daily:
	tests/lab/full-kernel
	$(CARGO) test --test program --no-run
	$(LAB) --command $(CARGO) test --quiet --offline --test program -- --ignored --nocapture web::daily
part-new-blocks:
	$(SCENARIO) LAYOUT=ocfs2 NAME=new-blocks
part-witness:
	$(SCENARIO) NAME='witness power-cut:1 power-on:1'
	$(SCENARIO) WITNESS=levels NAME='drained-split unplug:1 power-on:1 unplug:2 power-on:2 stale-copy:1'
part-cuts part-saturation: part-%:
	$(SCENARIO) NAME='$* power-cut:1 power-on:1'
part-everyday:
	$(SCENARIO) NAME=everyday LAYOUT=ocfs2
part-own-configuration:
	$(SCENARIO) NAME='own-configuration shutdown-during-backup shutdown-direct'
part-office:
	$(SCENARIO) NAME='failed-move drained-split several-vms daily-work'
part-devices:
	$(SCENARIO) NAME='devices usage'
part-backups:
	$(SCENARIO) NAME='backup backup-killed backup-faults backup-guest backup-schedule alerts alerts-killed'
part-backup-rounds:
	$(SCENARIO) NAME=backup-rounds
part-backup-fire:
	$(SCENARIO) NAME=before-the-fire
	$(SCENARIO) NAME=after-the-fire
part-backup-s3:
	$(CARGO) test --test scripts -- --ignored backup::servers::s3
part-redfish:
	tests/lab/redfish-tools
	$(CARGO) test --test scripts -- --ignored redfish::
part-maintenance:
	$(SCENARIO) NAME='update update-killed update-faults shutdown shutdown-killed disk-fail:1 replace-disk:1 power-cut:2 replace-node-killed:2 new-bmc'
part-release:
	$(SCENARIO) PLATFORM=debian-12 NAME='release power-cut:1 power-on:1 power-cut:2 power-on:2'
part-upgrade:
	$(SCENARIO) NAME=upgrade FROM=fd1e3de
	$(SCENARIO) NAME=upgrade FROM=8546e3b
	$(SCENARIO) NAME=take-over FROM=9818e2a
	$(SCENARIO) FROM=8546e3b LAYOUT=drbd-per-vm NAME='install poweroff:1 power-on:1'

figures:
	tests/tools test
	GENERATED=10000 $(CARGO) test --quiet --lib journal:: -- --nocapture
	GENERATED=34000 $(CARGO) test --quiet --test files answers:: -- --nocapture
	$(CARGO) test --quiet --test program ssh:: -- --nocapture
	$(CARGO) test --quiet --test played simulated:: -- --nocapture

xen-guest:
	QEMU="$(QEMU)" tests/tools rehearse-xen
	tests/tools guests
	$(SCENARIO) NAME=xen QEMU="$(QEMU)"

own-kernel:
	QEMU="$(QEMU)" tests/tools rehearse-xen
	$(SCENARIO) NAME=own-kernel QEMU="$(QEMU)"

matrix-xen: xen-guest own-kernel
	$(MATRIX) --engine qemu --layout ocfs2 --fault power --fault-in xen-boot,vms $(if $(QEMU),--qemu $(QEMU))
	$(MATRIX) --engine qemu --preinstalled --answers tests/answers/good/sbd.yaml --drill migrate $(if $(QEMU),--qemu $(QEMU))
	$(MATRIX) --engine qemu --layout ocfs2 --preinstalled --on-node --drill kill $(if $(QEMU),--qemu $(QEMU))
	$(MATRIX) --engine qemu --layout ocfs2 --preinstalled --by-hand $(if $(QEMU),--qemu $(QEMU))
	$(MATRIX) --engine qemu --preinstalled --answers tests/answers/good/kvm-per-vm.yaml --platform debian-13 $(if $(QEMU),--qemu $(QEMU))

soak:
	tests/tools soak
	$(CARGO) build
	GUESTS="$(or $(GUESTS),4)" SEED="$(SEED)" EVENTS="$(EVENTS)" WITH="$(WITH)" $(LAB) $(REPLAY)

scenario:
	$(if $(NAME),,$(error say which, such as NAME=backup; there are: $(notdir $(wildcard tests/scenarios/*))))tests/tools soak
	$(CARGO) build
	$(LAB) $(NAME)

machines:
	tests/tools soak
	$(CARGO) build
	KEEP=1 $(LAB) --command true

drill:
	tests/tools rehearse
	$(EITHER) --preinstalled --drill --drill-report drill.html

BENCH = CARGO="$(CARGO)" PROGRAM=$(BUILT)/release/hapair ROUNDS=$(ROUNDS) tests/lab/run --command
BENCH_BACKUP = FRESH="--engine uml --answers tests/bench/backup.yaml --spare-gib 1450" $(BENCH) tests/bench/backup
BENCH_DOZEN = FRESH="--engine uml --answers tests/bench/dozen.yaml" $(BENCH) tests/bench/dozen

bench:
	tests/tools test
	tests/tools bench
	$(CARGO) build --release
	tests/bench/offline $(BUILT)/release/hapair $(ROUNDS)
	PROGRAM=$(abspath $(BUILT))/release/hapair ROUNDS=$(ROUNDS) $(CARGO) test --quiet --test program -- --ignored --nocapture web::bench
	FRESH="$(STAND_INS) --layout ocfs2" $(BENCH) tests/bench/run
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/list
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/sample
	$(BENCH_BACKUP)
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/takeover
	$(BENCH_DOZEN)
	LAYOUT=drbd-per-vm $(BENCH) tests/bench/disks
	LAYOUT=ocfs2 $(BENCH) tests/bench/disks

bench-dozen:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_DOZEN)

bench-backup:
	tests/tools soak
	$(CARGO) build --release
	$(BENCH_BACKUP)

bench-list bench-sample: bench-%:
	tests/tools soak
	$(CARGO) build --release
	LAYOUT=$(LAYOUT) $(BENCH) tests/bench/$*

guards:
	tests/tools test
	$(CARGO) test --quiet --test machines -- --ignored --nocapture nothing_is_overwritten

# A rehearsal often waits for a boot or a timeout, so the other tests run beside it, at a lower priority.
test: check
	$(MAKE) --no-print-directory test-programs
	$(MAKE) --no-print-directory --jobs=2 --keep-going tests tests-rehearsal

test-programs:
	tests/tools test
	$(CARGO) test --tests --no-run

# Everything but the whole rehearsal. Most tests wait for something (a simulated pair, a silent link), so the test programs run side by side.
PROGRAMS = lib scripts files program played machines soak

tests: test-programs
	MAKEFLAGS= nice $(MAKE) --no-print-directory --jobs=$(words $(PROGRAMS)) --keep-going --output-sync=target $(PROGRAMS:%=tests-%)

tests-lib:
	$(CARGO) test --lib
$(filter-out tests-lib,$(PROGRAMS:%=tests-%)) tests-rehearsal: tests-%:
	$(CARGO) test --test $*

test-often:
	tests/tools test
	CARGO="$(CARGO)" tests/often $(TIMES)

check:
	tests/tools check
	$(CARGO) fmt --check
	tests/shellcheck
	$(CARGO) clippy --all-targets -- -D warnings
	$(CARGO) test --quiet --test files -- is_current

# Writes the generated pages anew; `make check` fails when they are stale.
docs:
	UPDATE_DOCS=1 $(CARGO) test --quiet --test files -- is_current

screenshots:
	tests/tools test
	$(CARGO) test --quiet --test program -- --ignored --nocapture web::screenshots
	cp $(BUILT)/tmp/screenshots/healthy-1200-light.png docs/web.png

fresh:
	tests/tools fresh
	tests/fresh $(RELEASE) "$(TARGET)"

deny:
	command -v cargo-deny >/dev/null || $(CARGO) install --locked cargo-deny
	$(CARGO) deny check bans licenses sources

BUILT = $(or $(CARGO_TARGET_DIR),target)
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
	CARGO="$(CARGO)" tests/install

release:
	git diff --quiet HEAD || { echo "a release is made of a commit: commit what is changed here first" >&2; exit 1; }
	$(MAKE) deb
	rm -rf target/dist && mkdir -p target/dist
	cp $(BUILT)/debian/hapair_*.deb target/dist/
	git archive --prefix=hapair-$(VERSION)/ --output=target/dist/hapair-$(VERSION).tar.gz HEAD
	cd target/dist && sha256sum hapair* >SHA256SUMS && cat SHA256SUMS
