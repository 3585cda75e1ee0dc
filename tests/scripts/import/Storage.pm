# A stand-in for Proxmox VE's storages. `local` has files. `remote` gives an address for QEMU, as Ceph does. The volumes of `lvm` exist
# only while they are active, and /srv/cleanup makes Proxmox's cleanup deactivate one right after its next activation.
package PVE::Storage;
sub config {}
sub activate_volumes { symlink "/srv/$1", "/srv/active-$1" if $_[1][0] =~ /^lvm:(.*)/ }
sub path {
    my ($storage, $name) = split /:/, $_[1];
    return "nbd+unix:///?socket=/run/$name" if $storage eq 'remote';
    return "/srv/$name" if $storage eq 'local';
    unlink "/srv/active-$name" if unlink '/srv/cleanup';
    "/srv/active-$name";
}
1;
