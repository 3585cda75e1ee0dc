# shellcheck shell=sh disable=SC2016
# Gives this node a new key for the login to its peer $1; $2 tells this run from others. At every moment the peer accepts the key in use.
# Root's usual key stays, since a backup server may know it.
key=/root/.ssh/hapair_ed25519 replaced=/var/lib/hapair/replaced-ssh-keys

on_peer() { ssh -o BatchMode=yes -o ConnectTimeout=15 "root@$peer" "$1"; }
public() { ssh-keygen -y -P '' -f "$1" </dev/null; }

apply() {
	peer=$1
	set -e
	# One IdentityFile ends ssh's defaults, so they are repeated.
	{
		printf '%s\n' '# Written by hapair.' 'Match localuser root'
		printf '    IdentityFile /root/.ssh/%s\n' id_rsa id_ecdsa id_ecdsa_sk id_ed25519 id_ed25519_sk hapair_ed25519
	} >/etc/ssh/ssh_config.d/.hapair-key
	chmod 644 /etc/ssh/ssh_config.d/.hapair-key
	mv /etc/ssh/ssh_config.d/.hapair-key /etc/ssh/ssh_config.d/hapair-key.conf
	ssh -G "root@$peer" | grep -q hapair_ed25519 || { echo "/etc/ssh/ssh_config does not include ssh_config.d/*.conf; add that" >&2; exit 1; }
	for old in /root/.ssh/id_ed25519 $key $key.new; do [ ! -e "$old" ] || public "$old" | cut -d ' ' -f 2; done >>$replaced
	rm -f $key.new $key.new.pub
	ssh-keygen -q -t ed25519 -N '' -C "root@$(uname -n)" -f $key.new
	sync $key.new $replaced /etc/ssh/ssh_config.d/hapair-key.conf /etc/ssh/ssh_config.d
	on_peer 'cd /root/.ssh && { [ -z "$(tail -c 1 authorized_keys)" ] || echo; cat; } >>authorized_keys && sync authorized_keys' <$key.new.pub
	rm -f $key.pub
	mv $key.new $key
	mv $key.new.pub $key.pub
	sync /root/.ssh
	# A key that the peer knew before hapair came may also be the administrator's own.
	on_peer 'cd /root/.ssh && while read -r old; do
		[ ${#old} -lt 40 ] || grep -qsF "$old" /var/lib/hapair/backup/*authorized_keys && continue
		cp -p authorized_keys .hapair-new && grep -vF "$old" authorized_keys >.hapair-new && sync .hapair-new && mv .hapair-new authorized_keys || exit 1
	done; sync .' <$replaced
	on_peer true </dev/null
	rm $replaced
	echo "$2" >/run/hapair-ssh-key
}

check() { grep -qsxF "$2" /run/hapair-ssh-key; }
