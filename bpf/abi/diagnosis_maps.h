/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The maps that hold the structs of diagnosis.h. See maps.h for the conventions. */
#ifndef WEIR_ABI_DIAGNOSIS_MAPS_H
#define WEIR_ABI_DIAGNOSIS_MAPS_H

#include "abi/maps.h"

/*
 * Counts failed connections by proxy, target and kind of failure. The data path writes this map. User space deletes the
 * entries of removed proxies and targets.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct failure_key);
	__type(value, __u64);
} failure_counts SEC(".maps");

/* The next six maps are written by the data path. */
#define FAILURE_MARKS 4096
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, FAILURE_MARKS);
	__type(key, __u32);
	__type(value, struct failure_mark);
} failure_marks SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, BUDGETS);
	__type(key, __u32);
	__type(value, struct budget);
} budgets SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, BUDGETS);
	__type(key, __u32);
	__type(value, __u64);
} omitted SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 131072);
} failures SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 524288);
} traces SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct tracing);
} tracings SEC(".maps");

/*
 * Scratch memory for the expiry timer, whose stack is too small for a flow entry. One element is enough, because the
 * timer never runs on two CPUs at once.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct flow_entry);
} expiry_scratch SEC(".maps");

/* The filter that selects the packets to trace. User space writes it before setting settings.trace_until. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct trace_filter);
} trace_filters SEC(".maps");

/*
 * The input and output of "weir explain". User space writes the question, and the BPF program weir_explain writes the
 * answer.
 *
 * weir_explain keeps its temporary data in explain_scratch below. It cannot use the per-CPU scratch map, because an
 * arriving packet could interrupt the program and overwrite that map.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct question);
} questions SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct scratch);
} explain_scratch SEC(".maps");

#endif
