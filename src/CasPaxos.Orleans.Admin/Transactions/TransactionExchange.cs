using System.Collections.Concurrent;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Takes questions to the silos in batches, and fetches the answers (rule U3). Safe for concurrent use.
/// </summary>
#pragma warning disable CA1001 // Nobody asks the semaphore for a wait handle, so it needs no disposal.
internal sealed class TransactionExchange(SystemRecord<TransactionQuestions> record, TimeProvider time)
#pragma warning restore CA1001
{
    /// <summary>Room for the names in a question, and for its answer.</summary>
    private const int QuestionBytes = 4 * 1024;

    private readonly ConcurrentQueue<TransactionQuestion> _waiting = [];
    private readonly Dictionary<Guid, TransactionQuestion?> _answers = [];
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>For each subject that was asked about: whether a silo knows it.</summary>
    private readonly ConcurrentDictionary<TransactionSubject, bool> _isKnown = [];

    private bool _hasFailed;

    /// <summary>The subjects that no running silo can read.</summary>
    public IEnumerable<TransactionSubject> Unknown => from one in _isKnown where !one.Value select one.Key;

    public async Task<IReadOnlyList<string>> ReadKindsAsync(CancellationToken stop) =>
        (await record.ReadAsync(stop)).Value?.Kinds ?? [];

    /// <summary>Returns null if the subject is <see cref="Unknown"/>.</summary>
    /// <exception cref="AdminException">The silos have stopped answering.</exception>
    public async Task<TransactionQuestion?> AskAsync(TransactionQuestion question, CancellationToken stop)
    {
        _waiting.Enqueue(question = question with { Id = Guid.NewGuid() });
        await _turn.WaitAsync(stop);
        try
        {
            TransactionQuestion? answer;
            while (!_answers.Remove(question.Id, out answer))
            {
                await (_hasFailed || _waiting.IsEmpty ? throw Silence(question) : AskSomeAsync(TakeSome(), stop));
            }

            return answer;
        }
        finally
        {
            _turn.Release();
        }
    }

    private static AdminException Silence(TransactionQuestion question) => new(
        AdminFailure.Unavailable,
        $"'{ShellText.Escape(question.Key)}' is a transactional state that only the application's serializer can " +
        $"read, and the silos have not answered for {TransactionQuestions.Patience.TotalSeconds:0} s. Check that " +
        "they run and that the serializer works, and try again.");

    private static int SizeOf(TransactionQuestion question) => QuestionBytes +
        (question is { Wanted: null, SettleAt: null } ? question.Value?.Bytes.Length ?? 0 : ValuePiece.BytesMax);

    private List<TransactionQuestion> TakeSome()
    {
        var taken = new List<TransactionQuestion>();
        for (var room = ValuePiece.BytesMax + QuestionBytes;
            _waiting.TryPeek(out var next) && (room -= SizeOf(next)) >= 0;
            _waiting.TryDequeue(out _))
        {
            taken.Add(next);
        }

        return taken;
    }

    private async Task AskSomeAsync(List<TransactionQuestion> questions, CancellationToken stop)
    {
        var probes = questions.DistinctBy(static one => one.Subject).Where(one => !_isKnown.ContainsKey(one.Subject))
            .Select(static one => new TransactionQuestion(one.Subject, one.Key, one.Name)
            {
                Id = Guid.NewGuid(),
                IsProbe = true,
            });

        // A probe that has vanished proves nothing. Silos remove those of a command that was paused for long.
        foreach (var probe in await ExchangeAsync([.. probes], stop))
        {
            _isKnown[probe.Subject] = probe.IsAnswered;
        }

        questions.FindAll(one => Unknown.Contains(one.Subject)).ForEach(one => _answers[one.Id] = null);
        var found = await ExchangeAsync(questions.FindAll(one => !_answers.ContainsKey(one.Id)), stop);
        foreach (var answer in found.Where(static one => one.IsAnswered))
        {
            (_answers[answer.Id], _isKnown[answer.Subject]) = (answer, true);
        }

        _hasFailed = !questions.TrueForAll(one => _answers.ContainsKey(one.Id));
    }

    /// <returns>The questions as the register has them when all are answered, or when the time is up.</returns>
    private async Task<List<TransactionQuestion>> ExchangeAsync(List<TransactionQuestion> sent, CancellationToken stop)
    {
        if (sent is [])
        {
            return [];
        }

        var ids = sent.Select(static one => one.Id).ToHashSet();
        await record.UpdateAsync(found => new(found?.Kinds ?? [], [.. found?.Questions ?? [], .. sent]), stop);
        var (latest, began, isOver) = (sent, time.GetTimestamp(), false);
        while (!isOver && latest.Exists(static one => !one.IsAnswered))
        {
            await Task.Delay(TransactionQuestions.Pause, time, stop);

            // The last read begins when the time is up, so a pause of this process hides no answer.
            isOver = time.GetElapsedTime(began) >= TransactionQuestions.Patience;
            latest = [.. ((await record.ReadAsync(stop)).Value?.Questions ?? []).Where(one => ids.Contains(one.Id))];
        }

        await record.UpdateAsync(
            found => found is null ? null
                : found with { Questions = [.. found.Questions.Where(one => !ids.Contains(one.Id))] },
            stop);
        return latest;
    }
}
