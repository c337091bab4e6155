package io.weir.config;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.config.keys.ListenKeys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Value;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The command-line options {@code --interface}, {@code --port} and {@code --target}, which define one proxy. */
public final class Flags {

    private Flags() {}

    public static Desired desired(List<String> interfaces, int port, String target) {
        ConfigFindings findings = new ConfigFindings(Lines.NONE);
        if (interfaces.isEmpty()) {
            findings.add("--interface", 0, "is missing; name the interface to listen on, such as --interface eth0");
        } else {
            ListenKeys.INTERFACES.read(new Value(ConfigParts.edn(interfaces), "--interface", findings));
        }
        Kind.PORT.read(new Value(ConfigParts.edn(port), "--port", findings));
        Optional<Endpoint> endpoint = Kind.parsed(Endpoint::parse, "a target is address:port, [address]:port for IPv6")
                .unicast(Endpoint::address, "a target must be a unicast address")
                .read(new Value(ConfigParts.edn(target), "--target", findings));
        ConfigException.throwIfAny("", findings.errors());
        Listen listen = new Listen(interfaces, port, Optional.empty(), Set.of(Protocol.values()));
        Group group = new Group(List.of(Target.of(endpoint.orElseThrow())));
        Proxy proxy = new Proxy("default", listen, group, List.of(), List.of(), false, Optional.empty());
        return new Desired(List.of(proxy), Settings.DEFAULT);
    }
}
