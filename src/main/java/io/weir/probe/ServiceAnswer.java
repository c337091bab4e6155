// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.IpAddress;
import java.util.List;

/** The result of looking up SRV records (RFC 2782). */
public sealed interface ServiceAnswer {

    /** A complete answer. The list is empty if the SRV target is ".", which means that the service is absent. */
    record Found(List<Service> services) implements ServiceAnswer {}

    /** The lookup failed: no DNS server sent a complete answer, or the name has no SRV records. */
    record Failed(String error) implements ServiceAnswer {}

    /**
     * One SRV record.
     *
     * @param host the target's absolute name, in lower case and with the final dot
     * @param addresses the target's usable addresses in the answer's additional section
     */
    record Service(String host, int port, int priority, int weight, List<IpAddress> addresses) {}
}
