using CasPaxos.Changes;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// The registers, with the rights of a visitor (rule 25). As in an export, an admin can read reserved keys. Nobody can
/// change them.
/// </summary>
internal sealed class VisitorRegisters(SiloRegisters registers, ClientKeys keys, AuditLog audit)
{
    public const int PageSize = 50;

    /// <summary>Tombstones can fill a scan. A page tries so many scans, each with more rows.</summary>
    private const int ScansMax = 5;

    private const int BeginningBytes = 8 * 1024;

    /// <summary>Appended to a prefix, it sorts after all practical keys with that prefix.</summary>
    private const string Last = "\U0010FFFF";

    public RegisterClient Client => registers.Client;

    public bool MayRead(Visit visit, string key) => keys.MayShow(visit.Caller, key);

    public bool MayWrite(Visit visit, RegisterKey key) =>
        visit.IsAdmin && visit.Caller.May(AccessRights.Write, key.Text) && keys.IsOpen(key.Text);

    /// <exception cref="UnauthorizedAccessException">The visitor may not read the key, or the whole prefix.</exception>
    public void DemandRead(Visit visit, string key)
    {
        visit.Caller.Demand(AccessRights.Read, key);
        if (!MayRead(visit, key))
        {
            throw new UnauthorizedAccessException(
                SystemKeys.Contains(key) ? SystemKeys.Refusal
                    : "Only an Admin may see the registers of Orleans itself.");
        }
    }

    /// <exception cref="UnauthorizedAccessException">The visitor may not change the register.</exception>
    public void DemandWrite(Visit visit, RegisterKey key)
    {
        visit.Caller.Demand(AccessRights.Admin);
        visit.Caller.Demand(AccessRights.Write, key.Text);
        keys.Admit(key.Text);
    }

    /// <summary>Reads the register of a page without writing. Returns null if no quorum agrees.</summary>
    public async Task<Outcome.Applied?> PeekAsync(Visit visit)
    {
        DemandRead(visit, visit.Key.Text);
        return await Client.Slots.PeekAsync(visit.Key) as Outcome.Applied;
    }

    public async Task<Snapshot> ReadAsync(Visit visit) =>
        (await PeekAsync(visit) ?? await Client.GetAsync(visit.Key, visit.Aborted)) switch
        {
            Outcome.Applied read => read.Current,
            var failure => throw Client.ToException(visit.Key, failure),
        };

    public async Task<Snapshot> ReadWholeAsync(Visit visit) =>
        await LargeValues.ReadAsync(registers, visit.Key, await ReadAsync(visit), visit.Aborted);

    /// <summary>
    /// Returns the beginning of a value in parts, which ends with a whole character. Empty if it was replaced since.
    /// </summary>
    public async Task<ReadOnlyMemory<byte>> ReadBeginningAsync(Visit visit, Roots.Manifest manifest)
    {
        DemandRead(visit, visit.Key.Text);
        var chunk = await registers.Parts.ReadAsync(visit.Key, manifest.Chunk(0).Part, visit.Aborted) ?? default;
        var length = Math.Min(chunk.Length, BeginningBytes);
        for (var i = 0; i < 3 && length < chunk.Length && (chunk.Span[length] & 0xC0) == 0x80; i++)
        {
            length--;
        }

        return chunk[..length];
    }

    /// <summary>Applies a change, and writes it to the audit log. A new value keeps the deadline.</summary>
    public async Task<Outcome> ChangeAsync(
        Visit visit, RegisterKey key, Change change, Func<Operation, Task<Outcome>>? execute = null)
    {
        DemandWrite(visit, key);
        var operation = new Operation(new OperationId(Guid.NewGuid()), change);
        if (change is Change.CompareAndSwap)
        {
            // A swap replaces the deadline. It applies only to the state that is read here, or else is refused.
            var read = await Client.GetAsync(key, visit.Aborted);
            var present = read as Outcome.Applied ?? throw Client.ToException(key, read);
            operation = operation with { Lifetime = present.Lifetime };
        }

        var outcome = await (execute?.Invoke(operation) ?? Client.ExecuteAsync(key, operation, timeout: null));
        audit.Changed(visit.Caller, key.Text, operation, outcome);
        return outcome;
    }

    /// <summary>
    /// Lists what follows a prefix in keys, up to and with the next slash; "#" for keys without one. It jumps from one
    /// such folder to the next, so it does not read the millions of keys in between.
    /// </summary>
    public async Task<(List<string> Folders, string? Next)> ListFoldersAsync(Visit visit, string prefix, string after)
    {
        var (folders, next) = (new List<string>(), (string?)after);
        for (var i = 0; i < PageSize && next is not null; i++)
        {
            var page = await ListAsync(visit, prefix, next);
            var found = page.Registers.Select(one => one.Key.Text[prefix.Length..].Split('/') is [var folder, _, ..]
                ? $"{folder}/" : "#").ToList();
            folders.AddRange(found);
            next = page.Next is not null && found is [.., var last] ? prefix + last + Last : page.Next?.Text;
        }

        return ([.. folders.Distinct()], next);
    }

    /// <summary>
    /// Lists up to <see cref="PageSize"/> registers. The cost does not depend on how many precede them.
    /// </summary>
    public async Task<RegisterPage> ListAsync(Visit visit, string prefix, string after, bool withValues = false)
    {
        DemandRead(visit, prefix);
        var all = new RegisterPage([], after is "" ? null : new RegisterKey(after));
        for (var scan = 0; scan == 0 || (scan < ScansMax && all is { Next: { }, Registers.Count: <= PageSize }); scan++)
        {
            var query =
                new ListQuery(prefix) { After = all.Next, Limit = (PageSize + 1) << scan, WithValues = withValues };
            var page = await registers.ListAsync(query, visit.Aborted);
            page = visit.IsAdmin ? page : keys.Admitted(page);
            all = new([.. all.Registers, .. page.Registers], page.Next)
            {
                Unreadable = [.. all.Unreadable, .. page.Unreadable],
            };
        }

        return all.Registers.Count <= PageSize ? all
            : all with { Registers = [.. all.Registers.Take(PageSize)], Next = all.Registers[PageSize - 1].Key };
    }
}
