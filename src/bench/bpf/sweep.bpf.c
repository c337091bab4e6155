// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Runs the data path's expiry one slice per program run instead of from a timer, because the kernel accounts time only
 * for programs.
 */
#include "weir_expire.bpf.c"

SEC("tc")
int sweep_slice(struct __sk_buff *context)
{
	struct expiry *expiry = expiry_find();

	(void)context;
	return expiry ? expire_slice(NULL, NULL, expiry) : TC_ACT_SHOT;
}
