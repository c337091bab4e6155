// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.ObjectFiles;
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
        assertThat(probe(KernelTypes.FILE)).isEqualTo(expected);
        assertThat(probe(Optional.empty())).isEqualTo(expected);
    }

    private static int probe(Optional<String> types) {
        try (BpfObject object = BpfObject.open("probe", MemorySegment.ofArray(PROBE), types)) {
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
        assertThat(ObjectFiles.NAMES).doesNotContain("weir_lost");
        StringBuilder sources = new StringBuilder();
        try (Stream<Path> files = Files.walk(Path.of("bpf"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                // Skip weir_lost. Unlike the other programs, it is loaded with the kernel's full BTF, so it may use any
                // kernel type.
                sources.append(file.endsWith("weir_lost.bpf.c") ? "" : Files.readString(file));
            }
        }

        assertThat(Pattern.compile("(?i)bpf_core_\\w+\\([^,)]*|preserve_\\w+")
                        .matcher(sources)
                        .results()
                        .map(match -> match.group()))
                .containsOnly(
                        "bpf_core_type_exists(struct " + KernelTypes.X86_ONLY,
                        "bpf_core_enum_value_exists(enum " + KernelTypes.HELPER_IDS);
    }
}
