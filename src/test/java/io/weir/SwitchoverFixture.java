// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.CommandServices;
import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.config.setup.Network;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import io.weir.node.state.StateFiles;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code weir setup} with real files on a fake host that has HAProxy and keepalived. */
abstract class SwitchoverFixture {

    static final String HAPROXY = "listen web\nmode tcp\nbind 192.0.2.80:80\nserver a 192.0.2.21:80\n";
    static final String NGINX = "events {}\nstream { server { listen 192.0.2.80:80; proxy_pass 192.0.2.21:80; } }\n";
    static final String EMPTY_CONFIG = "{:proxies []}\n";
    static final String KEEPALIVED = """
            vrrp_script check_proxy {
                script "/usr/bin/pgrep -x haproxy"
                weight 2
            }
            vrrp_script check_disk {
                script "/usr/bin/true"
            }
            vrrp_track_process balancer {
                process haproxy
            }
            vrrp_instance one {
                interface lo
                virtual_router_id 5
                advert_int 2
                virtual_ipaddress {
                    192.0.2.80/24
                }
                virtual_ipaddress_excluded {
                    2001:DB8:0::80
                }
                track_script {
                    check_proxy
                    check_disk
                }
                track_process { balancer }
                notify_master "/usr/bin/true"
            }
            virtual_server 192.0.2.80 53 {
                protocol UDP
                real_server 192.0.2.22 53 {
                }
            }
            """;

    @TempDir
    Path etc;

    final StringWriter out = new StringWriter();
    final StringWriter err = new StringWriter();
    CommandServices services = new LocalServices();
    Path keepalived;

    @BeforeEach
    void writeFiles() throws IOException {
        services = withOverride("network", _ -> hostWith("192.0.2.80", "192.0.2.251"));
        services = withOverride("stateFiles", _ -> stateFiles());
        write("haproxy/haproxy.cfg", HAPROXY);
        write("weir/weir.edn", EMPTY_CONFIG);
        keepalived = write("keepalived/keepalived.conf", KEEPALIVED);
        Files.setPosixFilePermissions(keepalived, PosixFilePermissions.fromString("rw-------"));
    }

    CommandServices withOverride(String methodName, Function<Object[], Object> replacement) {
        CommandServices delegate = services;
        InvocationHandler handler = (_, method, arguments) -> {
            try {
                return method.getName().equals(methodName)
                        ? replacement.apply(arguments)
                        : method.invoke(delegate, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return (CommandServices) Proxy.newProxyInstance(
                CommandServices.class.getClassLoader(), new Class<?>[] {CommandServices.class}, handler);
    }

    static Network hostWith(String... addresses) {
        return new Network() {
            @Override
            public String hostName() {
                return "lb-1";
            }

            @Override
            public List<IfAddress> addresses() {
                return Stream.of(addresses)
                        .map(IpAddress::parse)
                        .map(address ->
                                new IfAddress(interfaceTo(address).orElseThrow(), address, new Cidr(address, 24)))
                        .toList();
            }

            @Override
            public Optional<String> interfaceTo(IpAddress address) {
                return Optional.of(address.toString().startsWith("10.") ? "eth1" : "eth0");
            }
        };
    }

    void switchOver(String... options) {
        String[] fromOption = {"--from", etc.resolve("haproxy/haproxy.cfg").toString()};
        assertThat(setup(
                        Stream.concat(Stream.of(fromOption), Stream.of(options)).toArray(String[]::new)))
                .as(err.toString())
                .isZero();
    }

    int setup(String... options) {
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true))
                .run(Stream.concat(Stream.of("setup", "--etc", etc.toString(), "--yes"), Stream.of(options))
                        .toArray(String[]::new));
    }

    Path write(String name, String text) throws IOException {
        Files.createDirectories(etc.resolve(name).getParent());
        return Files.writeString(etc.resolve(name), text);
    }

    /** Returns paths for the state files in a temporary directory. The file names are the same as in production. */
    StateFiles stateFiles() {
        StateFiles defaults = StateFiles.of(Settings.DEFAULT.pinPath());
        UnaryOperator<Path> relocate = file -> etc.resolve("state").resolve(file.getFileName());
        return new StateFiles(
                defaults.revisions().stream().map(relocate).toList(),
                defaults.services().stream().map(relocate).toList(),
                relocate.apply(defaults.roles()));
    }
}
