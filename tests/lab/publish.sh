# shellcheck shell=sh
# Installs a package of our own, and offers a newer version of it in a folder that is one of apt's sources.
set -eu
mkdir -p /srv/soak /tmp/soak/DEBIAN
cd /srv/soak
for version in 1 2; do
	printf 'Package: soak\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: for the soak\n' $version >/tmp/soak/DEBIAN/control
	dpkg-deb -Znone --build /tmp/soak soak$version.deb >/dev/null
done
dpkg -i soak1.deb >/dev/null 2>&1
{
	cat /tmp/soak/DEBIAN/control
	printf 'Filename: ./soak2.deb\nSize: %s\nSHA256: %s\n' "$(wc -c <soak2.deb)" "$(sha256sum <soak2.deb | cut -d ' ' -f 1)"
} >Packages
echo 'deb [trusted=yes] file:/srv/soak ./' >/etc/apt/sources.list.d/soak.list
