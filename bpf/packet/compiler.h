/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Arithmetic and memory helpers that pass the verifier of every supported kernel and work on every architecture. */
#ifndef WEIR_PACKET_COMPILER_H
#define WEIR_PACKET_COMPILER_H

#include <stdbool.h>
#include <stddef.h>
#include <linux/bpf.h>
#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>

#define READ_ONCE(place) (*(const volatile typeof(place) *)&(place))

#ifndef likely /* newer versions of libbpf define both macros */
#define likely(condition) __builtin_expect(!!(condition), true)
#define unlikely(condition) __builtin_expect(!!(condition), false)
#endif

/* Only x86 kernels have this type, so is_x86() uses it to detect the architecture. */
struct cpuinfo_x86 {
	int x86;
};

/* Whether the kernel runs on x86. CO-RE resolves this at load time, so the test costs nothing at run time. */
static __always_inline bool is_x86(void)
{
	return bpf_core_type_exists(struct cpuinfo_x86);
}

/*
 * A cheap read barrier. Returns "pointer" unchanged. The CPU will load "value" before it dereferences the returned
 * pointer.
 *
 * Call this before testing "value". Inside "if (value == 1)", for example, the compiler may pass the constant 1 instead
 * of the loaded value, and the barrier would have no effect.
 */
static __always_inline void *load_after(__u64 value, const void *pointer)
{
	/*
	 * arm64 may reorder two loads, unless the second load's address is computed from the first load's result. So
	 * fake such a computation by adding (value & 0) to the pointer. x86 never reorders loads.
	 */
	if (!is_x86()) {
		asm volatile("%0 &= 0" : "+r"(value));
		pointer += value;
	}
	barrier();
	return (void *)pointer;
}

/*
 * Stores a word so that other CPUs see it after this CPU's earlier stores, and before its later stores. Later loads
 * may overtake the store.
 *
 * x86 never reorders stores. Other architectures need an atomic exchange, because BPF has no write barrier.
 */
static __always_inline void store_in_order(__u64 *place, __u64 value)
{
	barrier();
	if (is_x86())
		*(volatile __u64 *)place = value;
	else
		__sync_lock_test_and_set(place, value);
	barrier();
}

#define WORD_ALIGNED __attribute__((aligned(8)))

/*
 * Writes two adjacent 32-bit fields with one store. The verifier refuses the store unless "place" is WORD_ALIGNED.
 *
 * Use this to build a hash map's key, which the kernel reads in whole words. A CPU cannot forward several narrow stores
 * to one wide load. Such a load waits until all earlier instructions are complete, including any prefetch.
 */
static __always_inline void store_pair(void *place, __u32 first, __u32 second)
{
	typedef volatile __u64 __attribute__((may_alias)) pair;

	_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first field must be in the low bits");
	*(pair *)place = (__u64)second << 32 | first;
}

/* The current time in jiffies. The kernel inlines the helper as a single load. */
static __always_inline __u32 jiffies(void)
{
	return bpf_jiffies64();
}

/*
 * Returns the jiffies from one time to another, or 0 if "from" is later than "to". That can happen if another CPU has
 * just updated the timestamp "from".
 */
static __always_inline __u32 elapsed(__u32 from, __u32 to)
{
	__s32 passed = to - from;

	return passed < 0 ? 0 : passed;
}

/*
 * Returns one | other. Use this in a long series of ORs to save stack space. Without the barrier, the compiler would
 * load all operands first, and spill them to the stack.
 */
static __always_inline __u64 or_with_barrier(__u64 one, __u64 other)
{
	one |= other;
	barrier_var(one);
	return one;
}

static __always_inline __u32 min_u32(__u32 one, __u32 other)
{
	return one < other ? one : other;
}

/* Returns -1 (all bits set) if one < other, and 0 otherwise, without a branch. The difference must not overflow. */
static __always_inline __s64 mask_if_less(__s64 one, __s64 other)
{
	__s64 mask = one - other;

	barrier_var(mask); /* the two barriers keep the compiler from turning the mask into a branch */
	mask >>= 63;
	barrier_var(mask);
	return mask;
}

/* Returns 1 if one < other, and 0 otherwise, without a branch. */
static __always_inline __u32 one_if_less(__u32 one, __u32 other)
{
	__u64 difference = (__u64)one - other;

	barrier_var(difference); /* keeps the compiler from turning the shift into a branch */
	return difference >> 63;
}

/*
 * Returns the minimum of two numbers below 2^31, without a branch. A branch inside a loop is costly to verify, because
 * the verifier follows both of its paths in each iteration.
 */
static __always_inline __u32 branchless_min(__u32 one, __u32 other)
{
	__s32 difference = one - other, sign = difference >> 31;

	barrier_var(sign); /* keeps the compiler from turning the mask into a branch */
	return other + (difference & sign);
}

/*
 * Returns the minimum of a number and a constant, in a way that proves the upper bound to the verifier.
 *
 * Some verifiers learn a bound only for the register that was compared. Compiled C might compare one register and then
 * use a copy in another, so this macro uses assembly.
 */
#define at_most(number, most)                                                             \
	({                                                                                \
		__u64 bounded = (number);                                                 \
		asm volatile("if %0 <= %1 goto +1; %0 = %1" : "+r"(bounded) : "i"(most)); \
		bounded;                                                                  \
	})

#endif
