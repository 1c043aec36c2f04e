#pragma once

/// Planted bugs for the simulator (docs/testing.md): each is the wrong version of one rule, compiled only into its own test
/// variant.
namespace conclave::engine::mutants {

#if defined(CONCLAVE_MUTANT_STAMP_ACROSS_PAUSE)
inline constexpr bool stamp_across_pause = true;
#else
inline constexpr bool stamp_across_pause = false;
#endif

#if defined(CONCLAVE_MUTANT_LOSE_EVENT_AT_COMPACTION)
inline constexpr bool lose_event_at_compaction = true;
#else
inline constexpr bool lose_event_at_compaction = false;
#endif

/// A voter loses its place as soon as it is silent.
#if defined(CONCLAVE_MUTANT_REPLACE_THE_SLOW)
inline constexpr bool replace_the_slow = true;
#else
inline constexpr bool replace_the_slow = false;
#endif

/// Voters lose their places although the network took several at once.
#if defined(CONCLAVE_MUTANT_REPLACE_ACROSS_PARTITION)
inline constexpr bool replace_across_partition = true;
#else
inline constexpr bool replace_across_partition = false;
#endif

/// A spare takes a voter's place although it does not answer.
#if defined(CONCLAVE_MUTANT_PROMOTE_ABSENT)
inline constexpr bool promote_absent = true;
#else
inline constexpr bool promote_absent = false;
#endif

/// A member moves to the address of another.
#if defined(CONCLAVE_MUTANT_SHARE_ADDRESS)
inline constexpr bool share_address = true;
#else
inline constexpr bool share_address = false;
#endif

/// Newer rules come into force although a member has not said that it knows them.
#if defined(CONCLAVE_MUTANT_RAISE_UNHEARD)
inline constexpr bool raise_unheard = true;
#else
inline constexpr bool raise_unheard = false;
#endif

/// A majority of empty members founds a cluster although others have not answered.
#if defined(CONCLAVE_MUTANT_FOUND_ON_SILENCE)
inline constexpr bool found_on_silence = true;
#else
inline constexpr bool found_on_silence = false;
#endif

}  // namespace conclave::engine::mutants
