# Written by hapair. The same file on both nodes.
resource r0 {
    net {
        protocol C;
        allow-two-primaries yes;
        # After a split brain, a node that has written nothing follows its peer. If both have written, only a person decides.
        after-sb-0pri discard-zero-changes;
        after-sb-1pri consensus;
        after-sb-2pri disconnect;
        rr-conflict disconnect;
        cram-hmac-alg sha256;
        shared-secret "no-secret-yet--hapair-install-makes-one--by-hand-40-random-hex-digits";
        verify-alg crc32c;
        # With the default of 2048 pages no resync gets past 40 MiB/s.
        max-buffers 32000;
        # A busy node is not a dead one: the default of half a second for an answer to a ping breaks the link between two
        # Primaries whenever one is short of CPU, and that is a split brain. In tenths of a second; all of it stays far
        # below the 60 s after which O2CB gives a node up.
        timeout 90;
        ping-timeout 50;
    }
    disk {
        # The disk's errors stay on this node: it goes on with the peer's data.
        on-io-error detach;
        # As fast as the VMs leave room for, up to the link's speed; and never below 30 % of it, since until the copy is done there is
        # only one: by default whatever they write slows it down to 250 KiB/s.
        c-max-rate 1126400k;
        c-min-rate 33792k;
        # With the defaults a resync takes minutes to get up to speed. It starts at resync-rate, which is no higher because all
        # mirrors start at once, and a VM's writes wait behind what is on the way.
        resync-rate 337920k;
        c-plan-ahead 5;
        c-fill-target 4M;
    }
    startup {
        wfc-timeout 120;
        degr-wfc-timeout 120;
    }
    on node1 {
        device /dev/drbd0 minor 0;
        disk /dev/sda3;
        address 10.0.0.1:7788;
        meta-disk internal;
    }
    on node2 {
        device /dev/drbd0 minor 0;
        disk /dev/sda3;
        address 10.0.0.2:7788;
        meta-disk internal;
    }
}
