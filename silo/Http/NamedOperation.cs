using System.Security.Cryptography;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Silo;

/// <summary>A change with an id, which the caller sends or the silo generates.</summary>
/// <param name="Name">The operation id. The caller sends it with every retry.</param>
/// <param name="Since">
/// The position of the register before the first request. Null if the caller sent no id: there can be no earlier
/// request.
/// </param>
/// <param name="Change">The requested change.</param>
internal sealed record NamedOperation(Guid Name, Position? Since, Change Change)
{
    private const string Unfinalized =
        "The change does not fit the current value. But an earlier request may still be applied, and the record has " +
        "no room to prevent this.";

    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Reads the change's id and position from the headers.</summary>
    /// <exception cref="BadRequestException">A header is malformed or missing.</exception>
    public static NamedOperation Of(HttpRequest request, Change change)
    {
        var id = request.Headers[Answers.OperationId];
        var since = request.Headers[Answers.OperationSince];
        if (id.Count == 0)
        {
            return since.Count == 0
                ? new NamedOperation(Guid.NewGuid(), Since: null, change)
                : throw new BadRequestException($"{Answers.OperationSince} requires {Answers.OperationId}.");
        }

        if (id is not [var idText] || !Guid.TryParse(idText, out var name) || name == Guid.Empty)
        {
            throw new BadRequestException($"{Answers.OperationId} must be a random UUID, other than zero.");
        }

        if (since.Count == 0)
        {
            // Any request may be a retry. Without the position it could be applied again, if the register has changed
            // so often since that its record no longer contains this id.
            throw new BadRequestException(
                $"A request with {Answers.OperationId} needs {Answers.OperationSince} too; otherwise it could be " +
                $"applied twice. Nothing was changed. Send HEAD first, and copy {Answers.OperationSince} from the " +
                "response. Send both headers with every retry.",
                StatusCodes.Status428PreconditionRequired);
        }

        return since is [var sinceText] && ETag.TryParse(sinceText?.Trim('"'), out var position)
            ? new NamedOperation(name, position, change)
            : throw new BadRequestException(
                $"{Answers.OperationSince} is neither an ETag nor 'absent'. Copy it from the answer to HEAD or GET.");
    }

    /// <summary>Executes the change. If the caller sent an id, it can safely retry the request.</summary>
    /// <returns>What is known about all requests with this id, not only about this one.</returns>
    public async Task<Outcome> ExecuteAsync(IRegisterClient registers, RegisterKey key, CancellationToken cancellation)
    {
        // It is not known whether this is the first request, so it is sent like one. An outcome that says "not applied"
        // is then about this request alone. This is all that the caller of a first request needs.
        var operation = new Operation(ToId(), Change, FirstPosition: Since, Overtaken: Since is not null)
        {
            TimeToLive = TimeToLive,
        };
        var outcome = await registers.ExecuteAsync(key, operation, timeout: null, cancellation);
        if (Since is { } since && !IsFinal(outcome))
        {
            // The change does not fit the current value. Another request with this id may arrive when it does fit,
            // unless the register records that the operation is finalized.
            var finalizing = operation.Retry(since);
            outcome = await registers.ExecuteAsync(key, finalizing, timeout: null, cancellation);
            outcome = IsFinal(outcome) ? outcome : new Outcome.Unknown(operation.Id, since, Unfinalized);
        }

        return outcome is Outcome.Unknown unknown ? unknown with { Id = new OperationId(Name) } : outcome;
    }

    private static bool IsFinal(Outcome outcome) =>
        outcome is not (Outcome.Refused { Final: false } or Outcome.Applied { Final: false });

    /// <summary>
    /// Derives the id from the request, because registers store ids but no requests. An id that is used for another
    /// request is then detected.
    /// </summary>
    private OperationId ToId()
    {
        var (kind, bytes) = Change switch
        {
            Change.Put put => ("put", put.Payload),
            Change.Create create => ("create", create.Payload),
            Change.CompareAndSwap swap => ($"swap {swap.Expected}", swap.Payload),
            Change.Append append => ("append", append.Bytes),
            Change.Fence => ("fence", default),
            Change.Increment increment => ($"increment {increment.By}", default),
            // Without its time, which differs for each retry.
            Change.Delete delete => ($"delete {delete.Expected}", default),
            _ => throw new System.Diagnostics.UnreachableException($"{Change} has no request."),
        };
        using var request = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        request.AppendData(Encoding.UTF8.GetBytes(TimeToLive is { } time ? $"{kind} ttl {time}\n" : $"{kind}\n"));
        request.AppendData(bytes.Span);
        return OperationId.Of(SHA256.HashData(Name.ToByteArray()), request.GetHashAndReset());
    }
}
