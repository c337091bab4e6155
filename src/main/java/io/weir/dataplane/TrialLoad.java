package io.weir.dataplane;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.ModeChoice;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.PermissionAdvice;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings.XdpMode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The errors from test-loading the BPF programs that a configuration needs. The test uses its own maps, and does not
 * attach or pin anything.
 *
 * @param fatalErrors errors that prevent the node from starting
 * @param warnings errors that only disable a feature
 */
public record TrialLoad(List<String> fatalErrors, List<String> warnings) {

    /** A trial load uses the smallest flow table, because the table's size does not matter to the BPF verifier. */
    private static final Sizes SMALLEST = new Sizes(1);

    /**
     * Test-loads the BPF programs. Without the privileges to load them, does nothing and reports no errors.
     *
     * @throws io.weir.engine.DataplaneException if loading fails for a reason such as lack of memory
     */
    public static TrialLoad of(Desired desired, ObjectFiles files) {
        if (!PermissionAdvice.hasCapabilities()) {
            return new TrialLoad(List.of(), List.of());
        }
        return KernelErrors.translate(() -> {
            try (BpfObjects objects = BpfObjects.startLoading(files, SMALLEST, Map.of(), List::of)) {
                return of(desired, objects);
            }
        });
    }

    private static TrialLoad of(Desired desired, BpfObjects objects) {
        XdpMode mode = desired.settings().xdpMode();
        Set<String> listenInterfaces = desired.proxies().stream()
                .flatMap(proxy -> proxy.listen().interfaces().stream())
                .collect(Collectors.toSet());
        List<String> xdp = ModeChoice.programs(listenInterfaces, mode);
        List<String> sniProxies = desired.proxies().stream()
                .filter(proxy -> !proxy.sniRoutes().isEmpty())
                .map(Proxy::name)
                .toList();
        List<String> fatalErrors = new ArrayList<>(refusals(objects, objects.requiredPrograms(), "weir cannot start"));
        List<String> warnings = new ArrayList<>();
        if (mode == XdpMode.AUTO) {
            warnings.addAll(refusals(objects, xdp, "interfaces use TC instead of XDP, which is slower"));
        } else {
            fatalErrors.addAll(refusals(objects, xdp, "weir starts only with :xdp-mode :auto or :tc"));
        }
        if (!sniProxies.isEmpty()) {
            String consequence = "proxies with SNI routes cannot be served (" + String.join(", ", sniProxies) + ")";
            warnings.addAll(refusals(objects, List.of(BpfObjects.HELLO, BpfObjects.TICK), consequence));
        }
        return new TrialLoad(List.copyOf(fatalErrors), List.copyOf(warnings));
    }

    private static List<String> refusals(BpfObjects objects, List<String> programs, String consequence) {
        programs.forEach(objects::preload);
        return programs.stream()
                .flatMap(program -> objects.loadError(program).stream())
                .distinct()
                .map(refusal -> consequence + ": " + refusal)
                .toList();
    }
}
