# Waits until these fencing devices run. The cluster stops one that did not answer in time, and starts it again after two minutes.
left=60
for device; do
	until crm_mon -1 --output-as=xml | grep -F " id=\"$device\"" | grep ' role="Started"' | grep -q ' failed="false"'; do
		left=$((left - 1))
		[ "$left" -gt 0 ] || { echo "the fencing device $device does not run; see crm_mon -1 --failures" >&2; exit 1; }
		sleep 5
	done
done
exec crm_resource --wait --timeout=300s
