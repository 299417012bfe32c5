using System.Collections.Concurrent;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Takes questions to the silos in batches, and fetches the answers. Safe for concurrent use.</summary>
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
                await (_hasFailed || _waiting.IsEmpty ? throw Silence(question) : ExchangeAsync(TakeSome(), stop));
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
            if (Unknown.Contains(next.Subject))
            {
                _answers[next.Id] = null;
            }
            else
            {
                taken.Add(next);
            }
        }

        return taken;
    }

    private async Task ExchangeAsync(List<TransactionQuestion> sent, CancellationToken stop)
    {
        if (sent is [])
        {
            return;
        }

        var ids = sent.Select(static one => one.Id).ToHashSet();
        await record.UpdateAsync(found => new(found?.Kinds ?? [], [.. found?.Questions ?? [], .. sent]), stop);
        var (answered, began) = (new List<TransactionQuestion>(), time.GetTimestamp());
        while (answered.Count < sent.Count && time.GetElapsedTime(began) < TransactionQuestions.Patience)
        {
            await Task.Delay(TransactionQuestions.Pause, time, stop);
            var questions = (await record.ReadAsync(stop)).Value?.Questions ?? [];
            var heard = questions.Where(one => (one.IsAnswered || one.IsDelayed) && ids.Contains(one.Id)).ToList();
            heard.ForEach(one => _isKnown[one.Subject] = true);
            answered = heard.FindAll(static one => one.IsAnswered);
        }

        answered.ForEach(answer => _answers[answer.Id] = answer);
        foreach (var question in sent.Where(one => !_answers.ContainsKey(one.Id)))
        {
            if (_isKnown.GetOrAdd(question.Subject, false))
            {
                _hasFailed = true;
            }
            else
            {
                _answers[question.Id] = null;
            }
        }

        await record.UpdateAsync(
            found => found is null ? null
                : found with { Questions = [.. found.Questions.Where(one => !ids.Contains(one.Id))] },
            stop);
    }
}
