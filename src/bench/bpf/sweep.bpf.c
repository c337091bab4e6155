// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/* Wraps flow expiry in a BPF program so that it can be timed. The kernel does not measure timer callbacks. */
#include "weir_expire.bpf.c"

SEC("tc")
int sweep_slice(struct __sk_buff *context)
{
	struct expiry *expiry = expiry_find();

	(void)context;
	return expiry ? expire_slice(NULL, NULL, expiry) : TC_ACT_SHOT;
}
