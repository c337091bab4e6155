// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@KernelTest
class KernelTypesTest {

    private static final byte[] PROBE = Clang.compileBpf("""
            #include <linux/bpf.h>
            #include <bpf/bpf_core_read.h>
            #include <bpf/bpf_helpers.h>
            struct cpuinfo_x86 { int x86; };
            enum bpf_func_id___future { BPF_FUNC_of_the_future };
            SEC("tc") int probe(void *context) {
                return bpf_core_type_exists(struct cpuinfo_x86) << 2 |
                       bpf_core_enum_value_exists(enum bpf_func_id___future, BPF_FUNC_of_the_future) << 1 |
                       bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_xdp_load_bytes);
            }
            """);

    @Test
    void minimal_btf_and_full_kernel_btf_give_the_same_relocations() {
        int expected = System.getProperty("os.arch").equals("amd64") ? 0b101 : 0b001;

        assertThat(KernelTypes.FILE).isPresent();
        assertThat(probe(PROBE, KernelTypes.FILE)).isEqualTo(expected);
        assertThat(probe(PROBE, Optional.empty())).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(strings = {"net_device, ifindex", "net_device, nd_net.net", "net, net_cookie"})
    void minimal_btf_has_the_offset_and_size_of_each_member_that_the_tracepoints_read(String member) {
        byte[] elf = Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_core_read.h>
                #include <bpf/bpf_helpers.h>
                #pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
                struct net { __u64 net_cookie; };
                struct net_device { int ifindex; struct { struct net *net; } nd_net; };
                #pragma clang attribute pop
                SEC("tc") int probe(void *context) {
                    return bpf_core_field_offset(struct %1$s) << 8 | bpf_core_field_size(struct %1$s);
                }
                """.formatted(member));

        assertThat(probe(elf, KernelTypes.FILE)).isEqualTo(probe(elf, Optional.empty()));
    }

    private static int probe(byte[] elf, Optional<String> types) {
        try (BpfObject object = BpfObject.open("probe", MemorySegment.ofArray(elf), types)) {
            object.load();
            try (BpfProgram program = object.program("probe").loaded()) {
                return program.run();
            }
        }
    }

    /**
     * If the BPF code starts using another kernel type, add it to {@link KernelTypes}. Otherwise its CO-RE relocation
     * fails silently.
     */
    @Test
    void the_bpf_sources_use_only_the_expected_kernel_types() throws IOException {
        StringBuilder sources = new StringBuilder();
        try (Stream<Path> files = Files.walk(Path.of("bpf"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                sources.append(Files.readString(file));
            }
        }

        assertThat(Pattern.compile("BPF_CORE_\\w+\\([^)]*|(?i)bpf_core_\\w+\\([^,)]*|preserve_\\w+")
                        .matcher(sources)
                        .results()
                        .map(match -> match.group()))
                .containsOnly(
                        "bpf_core_type_exists(struct cpuinfo_x86",
                        "bpf_core_enum_value_exists(enum bpf_func_id",
                        "BPF_CORE_READ(known, ifindex",
                        "BPF_CORE_READ(known, nd_net.net, net_cookie",
                        "preserve_access_index");
        assertThat(sources.toString().split("preserve_access_index"))
                .as("parts around the three kernel structs")
                .hasSize(4);
    }
}
