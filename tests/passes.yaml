# Written by `make prove` when a proof passes. Do not edit.
agent:
  commit: 432e1a5f
  date: 2027-01-04T14:25:49Z
  seconds: 2162
  inputs: 217e10964c259132
away-12:
  commit: e3781cc8
  date: 2027-01-05T12:09:04Z
  seconds: 2896
  inputs: 0ca8da69355e7a48
backup-fire:
  commit: ecf46666
  date: 2027-01-03T04:19:45Z
  seconds: 1880
  inputs: 6ee21ed0800786ee
backup-rounds:
  commit: 561b2bd9
  date: 2027-01-03T13:36:24Z
  seconds: 2126
  inputs: ea814e6165dbcabc
backup-s3:
  commit: 26426c58
  date: 2027-01-01T15:40:33Z
  seconds: 84
  inputs: 24dbc4f601f7e28a
backups:
  commit: df71d2da
  date: 2027-01-03T13:00:55Z
  seconds: 4612
  inputs: e9a4463b2cd359cd
bad-block:
  commit: d9ef2ab7
  date: 2027-01-10T14:58:59Z
  seconds: 472
  inputs: 20dc19ba96782d1b
bad-shared-block:
  commit: e3ec5fee
  date: 2027-01-02T03:37:55Z
  seconds: 787
  inputs: 2d81d8cec6e72045
bare-console:
  commit: f2b4dbe6
  date: 2027-01-08T22:52:37Z
  seconds: 7272
  inputs: 4ec8e71bebc25403
bare-refusals:
  commit: 5c11a007
  date: 2027-01-08T19:05:30Z
  seconds: 451
  inputs: 867cb9e5d281e4a2
bare-replace:
  commit: 3d4b65b5
  date: 2027-01-08T18:52:46Z
  seconds: 4272
  inputs: cdd16bc54b61e64c
bare-unattended:
  commit: 6d63679e
  date: 2027-01-08T17:34:13Z
  seconds: 3018
  inputs: 750cd8980bf51f7f
bond-managers:
  commit: 0fe67fe6
  date: 2027-01-01T21:47:13Z
  seconds: 693
  inputs: b98afff27fbc5796
bridges:
  commit: a438e6a1
  date: 2027-01-04T06:15:15Z
  seconds: 1756
  inputs: 0d791e9ef7fc8a2e
by-hand:
  commit: 0fe67fe6
  date: 2027-01-01T21:23:16Z
  seconds: 1659
  inputs: d9a5d4e2fb5da0f2
cuts-12:
  commit: e2cd7163
  date: 2027-01-04T19:26:24Z
  seconds: 933
  inputs: 46f2fae5ad041046
dead-server:
  commit: 6e182877
  date: 2027-01-07T21:21:07Z
  seconds: 1136
  inputs: ea2c40c29aa43bd2
devices:
  commit: 619a67c0
  date: 2027-01-03T10:00:25Z
  seconds: 2623
  inputs: b103f0cdcf09bc4c
drill-links:
  commit: 9ebbd9b2
  date: 2027-01-04T03:03:55Z
  seconds: 1488
  inputs: 415d63b0d75743a2
drill-nodes:
  commit: 14924b3b
  date: 2027-01-05T08:08:51Z
  seconds: 1611
  inputs: 25e1b8bb97227461
encryption:
  commit: c46ea064
  date: 2027-01-09T18:44:36Z
  seconds: 5441
  inputs: 9d84decae84a7f36
everyday-ocfs2:
  commit: 45e51124
  date: 2027-01-05T13:54:52Z
  seconds: 1632
  inputs: ef3317f0e1b0af51
figures:
  commit: 26426c58
  date: 2027-01-01T15:29:11Z
  seconds: 111
  inputs: b73685706e3c6c88
first-vm:
  commit: 67a78f3b
  date: 2027-01-04T08:36:13Z
  seconds: 1385
  inputs: bb4a2aa396fa97ab
guards:
  commit: 0fe67fe6
  date: 2027-01-01T21:57:07Z
  seconds: 527
  inputs: 5c69b045bf7199a1
heartbeat:
  commit: 0fe67fe6
  date: 2027-01-01T21:48:19Z
  seconds: 66
  inputs: 94f02946ddbe0d17
histories-1:
  commit: a23ba524
  date: 2027-01-07T15:43:38Z
  seconds: 1367
  inputs: 8357375c5208283e
histories-2:
  commit: 7144bf55
  date: 2027-01-07T23:03:38Z
  seconds: 1682
  inputs: 2842070a57f1e770
hot-swap:
  commit: 3354bfcd
  date: 2027-01-07T17:00:51Z
  seconds: 309
  inputs: 22b1981472f8c1c3
import:
  commit: 6f38a218
  date: 2027-01-01T16:33:10Z
  seconds: 1792
  inputs: 93064c6924b287db
import-identity:
  commit: a2095fa1
  date: 2027-01-01T17:08:55Z
  seconds: 1043
  inputs: 629f2a0532d38e04
in-use:
  commit: ecf46666
  date: 2027-01-03T04:36:36Z
  seconds: 929
  inputs: ad49bbb4b7e6500a
install-everyday:
  commit: 820b4b35
  date: 2027-01-09T23:51:08Z
  seconds: 1552
  inputs: a5e1f072b74d395f
install-ocfs2:
  commit: 09fa40f4
  date: 2027-01-10T09:53:35Z
  seconds: 984
  inputs: 78b744efb1d58dca
install-plain:
  commit: 67724a92
  date: 2027-01-10T10:28:44Z
  seconds: 878
  inputs: ec4ab56618f6e241
installed-12:
  commit: 0c7d00db
  date: 2027-01-04T09:23:07Z
  seconds: 2813
  inputs: f9d18d6b39983858
kills:
  commit: a3210173
  date: 2027-01-01T21:13:16Z
  seconds: 1929
  inputs: 478331751222b1a1
kvm-13:
  commit: 44213d7e
  date: 2027-01-05T00:40:39Z
  seconds: 1661
  inputs: 22174bb8bdb07d60
large-pool:
  commit: 670f93b4
  date: 2027-01-01T10:41:06Z
  seconds: 592
  inputs: e893ff7572097146
levels-13:
  commit: 3f78d011
  date: 2027-01-04T05:45:51Z
  seconds: 2087
  inputs: 59d1fcaca3dda176
link-encryption:
  commit: a33d4f41
  date: 2027-01-10T14:25:16Z
  seconds: 4243
  inputs: 1def7d99cda1f707
link-encryption-ocfs2:
  commit: cc8f51d8
  date: 2027-01-10T14:50:58Z
  seconds: 1533
  inputs: 66d82a59f8637ce5
login:
  commit: 6cada13c
  date: 2027-01-01T19:15:51Z
  seconds: 168
  inputs: 03ebdac1fa43aa97
mixed-up-bmcs:
  commit: bde65558
  date: 2027-01-02T11:37:28Z
  seconds: 1435
  inputs: 3907dddf5a6e607f
new-login:
  commit: 6cada13c
  date: 2027-01-01T19:13:02Z
  seconds: 432
  inputs: 0b4c26d625156f78
office:
  commit: fc8bf772
  date: 2027-01-03T08:36:56Z
  seconds: 3073
  inputs: f138e17857baf46d
on-node:
  commit: dd8e26b0
  date: 2027-01-02T01:32:33Z
  seconds: 1177
  inputs: 1ab199f9cd25d6c0
own-configuration:
  commit: e1fbd516
  date: 2027-01-02T22:32:41Z
  seconds: 2167
  inputs: 6b002c44b0e98b74
own-kernel:
  commit: 0f61a5d9
  date: 2027-01-05T03:57:28Z
  seconds: 1609
  inputs: 4c462fc6c2f3a99b
per-vm-13:
  commit: '78449135'
  date: 2027-01-03T06:30:59Z
  seconds: 940
  inputs: 990f13baf34366cb
power-disks:
  commit: 205be4ed
  date: 2027-01-03T17:49:36Z
  seconds: 1852
  inputs: 881b7e948322227f
power-packages:
  commit: 04a576d7
  date: 2027-01-04T07:02:56Z
  seconds: 1668
  inputs: 0576f52246cacc94
real-servers:
  commit: 6cada13c
  date: 2027-01-01T19:05:50Z
  seconds: 278
  inputs: d3dae04a75e8db20
redfish:
  commit: d9ef2ab7
  date: 2027-01-10T14:59:44Z
  seconds: 44
  inputs: 80d3d7020f37727f
rehearse:
  commit: 09fa40f4
  date: 2027-01-10T10:13:25Z
  seconds: 1189
  inputs: 6a4d8abc18e17691
rehearse-xen:
  commit: 6cada13c
  date: 2027-01-01T20:44:00Z
  seconds: 3133
  inputs: 6296d86de58e135d
release:
  commit: 3e847bea
  date: 2027-01-04T18:11:43Z
  seconds: 2692
  inputs: bf2739c2de0e6340
replace:
  commit: 7e7876ce
  date: 2027-01-03T02:44:02Z
  seconds: 1670
  inputs: f3996e30ba178be9
replay:
  commit: 83dcfe5f
  date: 2027-01-01T23:12:47Z
  seconds: 681
  inputs: 822cdbc7da914b42
saturation:
  commit: aa08d975
  date: 2027-01-04T19:10:50Z
  seconds: 2971
  inputs: b43b224b3e99a46f
sbd:
  commit: 8ac33e90
  date: 2027-01-04T17:26:50Z
  seconds: 2671
  inputs: 6bc9bd67a2691ef6
shutdown:
  commit: e1fbd516
  date: 2027-01-02T21:56:32Z
  seconds: 1554
  inputs: bd2e6c50969b85a8
shutdown-ocfs2:
  commit: 6c12c2a0
  date: 2027-01-02T05:35:41Z
  seconds: 1278
  inputs: ec1ba95d172c948d
silence:
  commit: bb46bba8
  date: 2027-01-04T13:49:46Z
  seconds: 2215
  inputs: d8e64db34096dc8c
slow-stop-ocfs2:
  commit: 7b4cfb7e
  date: 2027-01-02T05:13:52Z
  seconds: 248
  inputs: ecb81b86370da6a1
soak-2a:
  commit: 05c11d06
  date: 2027-01-04T11:04:16Z
  seconds: 914
  inputs: 6560103e9be24183
soak-49:
  commit: 19b4a0e3
  date: 2027-01-05T03:30:39Z
  seconds: 1551
  inputs: 6896d71a6cb24c5d
soak-4b:
  commit: 51f63025
  date: 2027-01-05T04:56:52Z
  seconds: 1358
  inputs: 7a2989ba0a98a50b
soak-power:
  commit: 670f93b4
  date: 2027-01-01T09:50:59Z
  seconds: 2919
  inputs: 36cef14aae59bb0a
soak-servers:
  commit: 670f93b4
  date: 2027-01-01T10:31:13Z
  seconds: 2413
  inputs: ad43b5108b0dc639
ssh:
  commit: 9f3d711f
  date: 2027-01-04T15:29:45Z
  seconds: 2289
  inputs: 38e6c611068d7be8
survivor:
  commit: '98662945'
  date: 2027-01-07T22:54:55Z
  seconds: 1958
  inputs: f65fa5865cf508b4
test:
  commit: a5915838
  date: 2027-01-08T10:48:35Z
  seconds: 3406
  inputs: 4dd385163a59b6bf
try-deb:
  commit: 6cada13c
  date: 2027-01-01T19:47:45Z
  seconds: 666
  inputs: e73760577bff5cdb
undo:
  commit: f922e78a
  date: 2027-01-03T17:18:42Z
  seconds: 1430
  inputs: fd6dd578e8763b9d
update:
  commit: 83dcfe5f
  date: 2027-01-01T23:25:22Z
  seconds: 754
  inputs: df90490f72e1114a
upgrade-75a30890:
  commit: 5f846a8e
  date: 2027-01-01T06:14:08Z
  seconds: 1419
  inputs: e9a6369290b0e9cb
upgrade-8546e3b:
  commit: 6cada13c
  date: 2027-01-01T19:51:46Z
  seconds: 679
  inputs: 5e4a70c68e3c7a6a
upgrade-9818e2a:
  commit: 6cada13c
  date: 2027-01-01T19:40:27Z
  seconds: 1152
  inputs: d2f5f33acc66a592
upgrade-killed:
  commit: d937ff95
  date: 2027-01-05T08:54:14Z
  seconds: 1138
  inputs: fb49f804bef076ee
vmx:
  commit: 26426c58
  date: 2027-01-01T15:37:08Z
  seconds: 6
  inputs: a27040167fb73a2f
web:
  commit: 4818cb79
  date: 2027-01-02T09:24:47Z
  seconds: 651
  inputs: 055538892e14d6d1
web-api:
  commit: 7d74aaa8
  date: 2027-01-09T19:56:46Z
  seconds: 340
  inputs: 0af93e9324c70e00
web-daily:
  commit: 171b59b4
  date: 2027-01-03T03:09:08Z
  seconds: 1137
  inputs: ec9ea555b48c69a8
web-routine:
  commit: 7d74aaa8
  date: 2027-01-09T20:06:45Z
  seconds: 597
  inputs: 5ae4b7f8ecf291a8
web-team:
  commit: a2095fa1
  date: 2027-01-01T17:17:56Z
  seconds: 540
  inputs: 5a826e154899d940
witness-added:
  commit: '85380112'
  date: 2027-01-02T01:12:04Z
  seconds: 1409
  inputs: 1261e21910a8a0a2
witness-nas:
  commit: a23ba524
  date: 2027-01-07T15:59:22Z
  seconds: 5105
  inputs: 7ef9d763cf214258
witness-unplugged:
  commit: 377c7fff
  date: 2027-01-05T05:22:15Z
  seconds: 1522
  inputs: 0ab2b78ee3ce8067
wizard:
  commit: 0fe67fe6
  date: 2027-01-01T20:55:36Z
  seconds: 627
  inputs: bd779847376b6884
xen-guest:
  commit: debceacb
  date: 2027-01-04T21:55:59Z
  seconds: 644
  inputs: 295d9cda5004a4d0
xen-sbd-outages:
  commit: 82de84ef
  date: 2027-01-04T21:45:14Z
  seconds: 3285
  inputs: 9b457c40fa185b1f
