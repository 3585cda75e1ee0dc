# Written by `make prove` when a proof passes. Do not edit.
install-everyday:
  commit: 3e057843
  date: 2027-01-01T02:05:25Z
  seconds: 3402
  inputs: 666de29f8c698ede
install-ocfs2:
  commit: 3e057843
  date: 2027-01-01T02:18:38Z
  seconds: 792
  inputs: 167333fb1454858f
test:
  commit: 3e057843
  date: 2027-01-01T02:03:50Z
  seconds: 3307
  inputs: 0f7cf0a6cba73843
upgrade-75a30890:
  commit: 5f846a8e
  date: 2027-01-01T06:14:08Z
  seconds: 1419
  inputs: e9a6369290b0e9cb
