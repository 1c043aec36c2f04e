{{/* A Kubernetes quantity, such as 16Gi, 1.5G, 2e9 or 2000000000, in whole MiB. Takes a list of the value's name and the value. */}}
{{- define "conclave.mebibytes" -}}
{{- $text := include "conclave.text" (last .) -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- if not (regexMatch `^\+?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]{1,2}|[mkMGTPE]|[KMGTPE]i)?$` $text) -}}
{{- fail (printf "%s is %q, which is not a Kubernetes quantity such as 16Gi" (first .) $text) -}}
{{- end -}}
{{- $unit := regexFind `[a-zA-Z]*$` $text -}}
{{- divf (mulf (trimSuffix $unit $text | float64) (get $units $unit)) 0x1p20 | minf 1e15 | int64 -}}
{{- end -}}

{{- define "conclave.millicores" -}}
{{- $text := include "conclave.text" . -}}
{{- mulf (trimSuffix "m" $text | float64) (ternary 1 1000 (hasSuffix "m" $text)) | int -}}
{{- end -}}

{{/*
The quota and the size of the history in MiB, as YAML. The figures are those of "Disk, memory and quota" in docs/operate/capacity.md.

Disk: the file system keeps 5 %. The log, the reserved files and the threshold of disk-low take 3 GiB. With a history as large as the
quota, a member needs nine times the quota, both while it merges files (8 + 1) and while it receives a snapshot (4 + 1 + 2 * 2).
Memory: 256 MiB for the program, its caches and its connections. The data may take half of the rest; the other half is for the
allocator, the replay of the log, and the eighth above the alarm memory-low.
*/}}
{{- define "conclave.sizes" -}}
{{- $volume := include "conclave.mebibytes" (list "volume.size" .Values.volume.size) | int64 -}}
{{- $memory := include "conclave.mebibytes" (list "memory" .Values.memory) | int64 -}}
{{- if lt $volume 4096 -}}
{{- fail (printf "volume.size is %d MiB, but the log and the reserve alone can take 3 GiB; set at least 4Gi" $volume) -}}
{{- end -}}
{{- if lt $memory 384 -}}
{{- fail (printf "memory is %d MiB, which leaves too little for data; set at least 384Mi" $memory) -}}
{{- end -}}
{{- $largestOption := 1048576 -}}
{{- $history := div (sub (div (mul $volume 95) 100) 3072) 9 | min $largestOption -}}
quota: {{ div (sub $memory 256) 2 | min $history }}MiB
history: {{ $history }}MiB
{{- end -}}
