// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Runs one step of the data path's flow expiry as a standalone BPF program. In production, the step is a BPF timer
 * callback. The benchmark cannot time a callback, because the kernel's run time statistics cover only programs.
 */
#include "weir_expire.bpf.c"

SEC("tc")
int sweep_slice(struct __sk_buff *context)
{
	struct expiry *expiry = expiry_find();

	(void)context;
	return expiry ? expire_slice(NULL, NULL, expiry) : TC_ACT_SHOT;
}
