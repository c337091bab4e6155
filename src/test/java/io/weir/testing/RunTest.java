package io.weir.testing;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

@KernelTest
class RunTest {

    @Test
    void a_harmless_ip_link_error_is_filtered_from_the_output() {
        // Provoke the harmless error "Peer netns reference is invalid". "ip link" prints it if a network namespace is
        // only partly created.
        String output = Run.command("unshare", "--mount", "--net", "sh", "-ec", """
                mount -t tmpfs none /run
                ip netns add peer
                ip link add near type veth peer name far netns peer
                touch /run/netns/half-created
                ip -o link show dev near""");

        assertThat(output).hasLineCount(1).contains("near@");
    }
}
