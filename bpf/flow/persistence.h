/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Updates the session persistence table, which maps each client to the server of its newest established flow.
 *
 * A periodic scan renews a client's entry for as long as the client has a flow.
 */
#ifndef WEIR_FLOW_PERSISTENCE_H
#define WEIR_FLOW_PERSISTENCE_H

#include "abi/counters.h"
#include "flow/table.h"
#include "select/persistence_key.h"

/*
 * Periodic scans of the flow table renew the session persistence entries of open flows. Each entry gets this much extra
 * lifetime, so that it does not expire between two scans.
 */
#define LEASE_SECONDS 6
/*
 * The assumed minimum speed of the periodic flow table scan, in buckets per second.
 *
 * The scan renews the session persistence entries of open flows, and takes longer in a large table. So each entry's
 * lifetime is extended by the estimated duration of one scan.
 */
#define LEASE_BUCKETS 50000

/* Builds a persistence entry from a flow: *key gets the flow's client, and *latest gets the flow's server. */
static __always_inline void persistence_describe(struct persistence_key *key, struct persistence *latest,
						 struct flow_bucket *bucket, __u32 id,
						 const struct proxy_options *options)
{
	const struct flow *flow = &bucket->flows[way_of(id)];

	*key = (struct persistence_key){ .client = { flow->client } };
	*latest = (struct persistence){
		.address = { flow->address },
		.port = flow->port,
		.family = target_family(flow),
		.since = flow->created,
		.changed = jiffies(),
	};
	if (record_family(flow) == FAMILY_V6) {
		__builtin_memcpy(key->client, addresses_in(bucket, id)->client, sizeof(key->client));
		__builtin_memcpy(latest->address, addresses_in(bucket, id)->target, sizeof(latest->address));
	}
	persistence_key_set(key, options, flow->family, key->client);
}

/*
 * Records which target this flow uses, so that the client's next connection goes there too. Call it only for
 * established or replicated flows.
 */
__noinline int persistence_note(__u32 id)
{
	const struct settings *settings = settings_find();
	struct flow_bucket *bucket = bucket_of(id);
	const struct proxy_options *options;
	struct persistence *stored, latest;
	struct persistence_key key WORD_ALIGNED;

	options = bucket ? options_of(flow_proxy(&bucket->flows[way_of(id)]), settings) : NULL;
	if (!options || !options->persistence_timeout_sec)
		return 0;
	persistence_describe(&key, &latest, bucket, id, options);
	latest.expires =
		latest.changed +
		(options->persistence_timeout_sec + LEASE_SECONDS + settings->buckets / LEASE_BUCKETS) * settings->hz;
	stored = bpf_map_lookup_elem(&persistence, &key);
	if (stored && !has_expired(stored)) {
		bool is_same = same_address(stored->address, latest.address),
		     is_later = (__s32)(latest.since - stored->since) > 0;

		/*
		 * Only extend the entry's lifetime, without changing its server, in two cases:
		 * - The entry already points to this flow's target.
		 * - The client has moved, or an operator has cleared the entry, since this flow began. The entry must
		 *   outlast this flow, or the next scan would bind the client to this flow's server again.
		 */
		if (!is_later || (is_same && stored->port == latest.port)) {
			if ((__s32)(latest.expires - stored->expires) > 0)
				stored->expires = latest.expires;
			if (is_later)
				stored->since = latest.since;
			stored->changed = latest.changed;
			return 0;
		}
		/* Several proxies may share this entry, each with its own timeout. Keep the later expiry time. */
		if (is_same && (__s32)(stored->expires - latest.expires) > 0)
			latest.expires = stored->expires;
	}
	if (bpf_map_update_elem(&persistence, &key, &latest, BPF_ANY))
		count_reason(REASON_NO_MEMORY);
	return 0;
}

#endif
