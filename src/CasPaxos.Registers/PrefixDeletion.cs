using CasPaxos.Changes;

namespace CasPaxos.Registers;

/// <summary>The result of a delete by prefix.</summary>
public sealed class PrefixDeletion
{
    private const int ProblemsMax = 100;
    private const int DeletionsAtOnce = 64;

    /// <summary>A register in use may change between the listing and its deletion.</summary>
    private const int TriesMax = 16;

    private readonly List<string> _problems = [];

    private PrefixDeletion()
    {
    }

    /// <summary>How many registers were deleted, or would be after a dry run.</summary>
    public long Deleted { get; private set; }

    /// <summary>How many registers were found, and are not known to be deleted.</summary>
    public long Failed { get; private set; }

    /// <summary>The reasons for the first 100 of these, and for an early end.</summary>
    public IReadOnlyList<string> Problems => _problems;

    /// <summary>False if registers with the prefix may be left, other than those that were created meanwhile.</summary>
    public bool IsComplete => _problems.Count == 0;

    /// <summary>Deletes the registers, and passes the key of each to <paramref name="deleted"/>.</summary>
    internal static async Task<PrefixDeletion> RunAsync(
        IRegisterClient registers, string prefix, bool dryRun, Action<RegisterKey>? deleted, CancellationToken stop)
    {
        Validate(prefix);
        var result = new PrefixDeletion();
        var listing = registers.ListReadableAsync(new(prefix), one => result.Fail(one.Key, one.Problem), stop);
        try
        {
            await foreach (var some in listing.Chunk(DeletionsAtOnce))
            {
                var attempts = await Task.WhenAll(some.Select(one => TryAsync(registers, one, dryRun, stop)));
                result.Add(attempts, deleted);

                // Without a quorum or a right, each further deletion would only fail too.
                if (Array.Find(attempts, static one => one.Failure is not null).Failure is { } failure)
                {
                    return result.Deleted == 0 && failure is UnauthorizedAccessException
                        ? throw failure
                        : result.EndEarly(failure);
                }
            }
        }
        catch (Exception failure) when (result.Deleted > 0 && failure is not OperationCanceledException)
        {
            return result.EndEarly(failure); // An exception would hide what is deleted.
        }

        return result;
    }

    /// <exception cref="ArgumentException">The prefix is empty, or may cover reserved keys.</exception>
    internal static void Validate(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        var covered = ManagedKeys.Prefixes.FirstOrDefault(one => one.StartsWith(prefix, StringComparison.Ordinal));
        var refusal = prefix is "" ? "It would delete every register. Name a prefix."
            : covered is not null ? ManagedKeys.Explain(covered)
            : ManagedKeys.FindRefusal(prefix);
        if (refusal is not null)
        {
            throw new ArgumentException($"The prefix '{prefix}' cannot be deleted. {refusal}", nameof(prefix));
        }
    }

    private static async Task<Attempt> TryAsync(
        IRegisterClient registers, ListedRegister listed, bool dryRun, CancellationToken stop)
    {
        var key = listed.Key;
        try
        {
            // A grain storage may have any prefix, and only its silos know that.
            if (PackedState.IsKeyOfState(key.Text) && PackedState.LooksLikeState(
                registers.AnswerOrThrow(key, await registers.GetAsync(key, stop)).Current.Payload.Span))
            {
                return new(key, Problem: "It seems to hold a grain's state. Delete it by its key.");
            }

            return dryRun ? new(key, IsDeleted: true) : await DeleteAsync(registers, key, listed.ETag, stop);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            return new(key, Problem: failure.Message, Failure: failure);
        }
    }

    /// <summary>The deletion is conditional, so a request that arrives late removes no later value.</summary>
    private static async Task<Attempt> DeleteAsync(
        IRegisterClient registers, RegisterKey key, ETag expected, CancellationToken stop)
    {
        for (var tries = 0; tries < TriesMax; tries++)
        {
            var delete = new Change.Delete(expected);
            var outcome = await registers.ExecuteAsync(key, delete, stop);
            outcome = outcome is Outcome.Unknown unknown
                ? await registers.RetryAsync(key, delete, unknown, stop)
                : outcome;
            var (current, refusal) = registers.AnswerOrThrow(key, outcome);
            if (refusal is null || !current.Exists)
            {
                return new(key, IsDeleted: refusal is null);
            }

            if (refusal == RefusalReason.Fenced)
            {
                return new(key, Problem: RegisterFencedException.Explanation);
            }

            expected = current.ETag;
        }

        return new(key, Problem: $"It has changed before each of {TriesMax} attempts. Stop its writers.");
    }

    private void Add(Attempt[] attempts, Action<RegisterKey>? deleted)
    {
        foreach (var attempt in attempts.Where(static one => one.Problem is not null))
        {
            Fail(attempt.Key, attempt.Problem!);
        }

        var gone = Array.FindAll(attempts, static one => one.IsDeleted);
        Deleted += gone.Length;
        Array.ForEach(gone, one => deleted?.Invoke(one.Key));
    }

    private void Fail(RegisterKey key, string problem)
    {
        if (++Failed <= ProblemsMax)
        {
            _problems.Add($"'{key}': {problem}");
        }
    }

    private PrefixDeletion EndEarly(Exception failure)
    {
        _problems.Add($"The deletion has ended early, so further registers may be left. Repeat it. {failure.Message}");
        return this;
    }

    private readonly record struct Attempt(
        RegisterKey Key, bool IsDeleted = false, string? Problem = null, Exception? Failure = null);
}
