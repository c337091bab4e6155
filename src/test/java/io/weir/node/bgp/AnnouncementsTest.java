package io.weir.node.bgp;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.NetworkNamespace;
import io.weir.model.Cidr;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@LabTest
class AnnouncementsTest {

    private static final List<Cidr> VIPS =
            Stream.of("192.0.2.1", "192.0.2.2", "2001:db8::1").map(Cidr::parse).toList();

    @AutoClose
    private final Namespaces namespaces = new Namespaces("announce");

    private Announcements announcements;

    @BeforeEach
    void announceVips() throws Exception {
        announcements =
                NetworkNamespace.run(namespaces.create("lb"), () -> new Announcements(Path.of("/sys/fs/bpf/announce")));
        namespaces.run("lb", "ip link set lo up");
        announce(179);
    }

    @Test
    void routes_that_another_program_has_deleted_are_added_again() throws Exception {
        namespaces.run("lb", "ip route del 192.0.2.2 table 179; ip -6 route flush table 179");
        assertThat(routesIn(179)).containsExactly(VIPS.getFirst());

        announce(179);

        assertThat(routesIn(179)).isEqualTo(VIPS);
    }

    @Test
    void the_routes_move_when_the_routing_table_is_changed() throws Exception {
        announce(180);

        assertThat(routesIn(179)).isEmpty();
        assertThat(routesIn(180)).isEqualTo(VIPS);
    }

    private void announce(int table) throws Exception {
        NetworkNamespace.run(namespaces.path("lb"), () -> {
            announcements.set(table, VIPS);
            return true;
        });
    }

    private List<Cidr> routesIn(int table) {
        return namespaces
                .run("lb", "ip route show table all")
                .lines()
                .filter(line -> line.contains(" table " + table + " "))
                .map(line -> Cidr.parse(line.split(" ")[1]))
                .toList();
    }
}
