// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.host;

import io.weir.linux.bpf.KernelProbes;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The kernel features that the data path needs in order to load. Only the more recent features are listed. */
public enum KernelFeature {
    JIT("a BPF JIT for TC programs", KernelProbes::hasJit),
    RING_BUFFER("BPF ring buffers", probes -> probes.hasHelper(130)),
    REDIRECT_TO_NEIGHBOUR("the BPF helper bpf_redirect_neigh", probes -> probes.hasHelper(152)),
    CHECK_MTU("the BPF helper bpf_check_mtu", probes -> probes.hasHelper(163)),
    TIMERS("BPF timers", probes -> probes.hasHelper(169)),
    COMPARE_AND_EXCHANGE("atomic compare-and-exchange in its BPF JIT", KernelProbes::hasCompareAndExchange);

    private final String description;

    @SuppressWarnings("ImmutableEnumChecker") // the lambdas have no state
    private final Predicate<KernelProbes> probe;

    KernelFeature(String description, Predicate<KernelProbes> probe) {
        this.description = description;
        this.probe = probe;
    }

    String description() {
        return description;
    }

    /**
     * Returns the missing kernel features, or {@code Optional.empty()} if probing is not permitted. The other probes
     * need the JIT, so it is checked first.
     */
    static Optional<List<KernelFeature>> missing() {
        return KernelProbes.ifPermitted()
                .map(probes -> JIT.probe.test(probes)
                        ? Stream.of(values())
                                .filter(feature -> !feature.probe.test(probes))
                                .toList()
                        : List.of(JIT));
    }
}
