# shellcheck shell=sh
# `start AUTHOR RUN WORDS...` runs hapair with these words in a unit of its own, as a part of that run in the audit log.
# `follow N` prints "running" or "ended CODE", and then what it has said from byte N on.
log=/var/lib/hapair/handover.log
ended=/run/hapair-handover.code
how=$1
shift
if [ "$how" = start ]; then
	! systemctl is-active --quiet hapair-handover || { echo "it is still at work on an earlier one; see $log" >&2; exit 1; }
	rm -f $ended
	: >$log
	author=$1 run=$2
	shift 2
	# shellcheck disable=SC2016 # For systemd, which makes one $ of two.
	exec systemd-run --quiet --collect --unit hapair-handover --setenv HOME=/root --setenv USER=root --working-directory / \
		--setenv "HAPAIR_AUTHOR=$author" --setenv "HAPAIR_RUN_ID=$run" \
		sh -c 'code=$$1 log=$$2; shift 2; hapair "$$@" >>"$$log" 2>&1; echo $$? >"$$code"' sh $ended $log "$@"
fi
if systemctl is-active --quiet hapair-handover; then echo running; else echo "ended $(cat $ended 2>/dev/null)"; fi
tail -c "+$1" $log
