// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.testing.BpfElf;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * BPF objects for tests that load the programs many times, and forward only TCP by NAT for a proxy without options.
 * They are the shipped objects without the functions that such traffic never calls, so the packets run the same
 * instructions, and the verifier has less to do.
 */
public final class NatPrograms {

    /** The data path calls each of these functions only if the feature in the comment is in use. */
    private static final Set<String> UNUSED = Set.of(
            // weir trace
            "trace_begin",
            "trace_end",
            // UDP, ICMP errors and fragmentation
            "forward_datagram_v4",
            "forward_datagram_v6",
            "open_datagram",
            "icmp_translate",
            "fragment_packet",
            "cut_next_fragment",
            // direct server return, full NAT and translation between address families
            "mode_forward",
            "take_port",
            "port_choose",
            "port_reserve",
            "port_note_time_wait",
            "challenge_accept",
            "mode_change_family",
            "change_family",
            // SNI routes and the PROXY protocol
            "splice_packet",
            "proxy_header_write",
            "track_request_before_header",
            "track_reply_before_header",
            "guard_unconfirmed",
            "guard_reply",
            "guard_probe_substitute",
            // other balancing methods, persistence, retries and limits
            "pool_select",
            "pool_commit",
            "persistent_target",
            "syn_save",
            "retry_syn",
            "limit_check_new",
            "limit_check_handshake");

    private static final ObjectFiles FILES = build();

    private NatPrograms() {}

    public static ObjectFiles files() {
        return FILES;
    }

    private static ObjectFiles build() {
        Map<String, byte[]> elf = new LinkedHashMap<>(ObjectFiles.shipped().elf());
        elf.replaceAll((_, object) -> new BpfElf(object).withoutCallsOf(UNUSED));
        return new ObjectFiles(Collections.unmodifiableMap(elf));
    }
}
