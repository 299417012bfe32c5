using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Finds mappings that would store states where no grain looks. It uses what silos have recorded about their classes.
/// Before the first silo has run, only the spelling of a type can be judged.
/// </summary>
internal sealed class MappingCheck(DeclaredKeys keys, DeclaredStates states)
{
    public static async Task<MappingCheck> ReadAsync(RegisterClient registers, CancellationToken stop) => new(
        (await DeclaredKeys.In(registers).ReadAsync(stop)).Value ?? new([]),
        (await DeclaredStates.In(registers).ReadAsync(stop)).Value ?? new([]));

    /// <summary>Refuses a misspelt name of a state or a class, which <c>--skip-unmapped</c> would let pass.</summary>
    /// <param name="mappings">The mappings.</param>
    /// <param name="census">The rows.</param>
    /// <param name="isFinal">True if a move may end without the rows that no mapping takes.</param>
    /// <exception cref="AdminException">A name has no rows, and another one is probably meant.</exception>
    public static void RequireRows(StateMappings mappings, TableCensus census, bool isFinal = false)
    {
        var present = census.States.Select(static one => one.State).Order(StringComparer.Ordinal).ToList();
        var missing = mappings.States.Except(present).ToList();
        var others = present.Except([.. mappings.States, OrleansInternals.Subscriptions.StateName]).ToList();
        var isSuspect = isFinal || missing.Count == mappings.States.Count();
        if (missing.Find(state => others.Exists(
            other => isSuspect || other.Equals(state.Trim(), StringComparison.OrdinalIgnoreCase))) is { } wrong)
        {
            throw AdminException.Refuse(
                $"There is no row of state '{ShellText.Escape(wrong)}'. The table has the states {Quote(others)}.");
        }

        foreach (var mapping in mappings.All.Where(static one => one.Class is not (null or StateMapping.AnyClass)))
        {
            var found = census.Payloads.Where(one => one.State == mapping.State).ToList();
            if (!found.Exists(one => one.Class.IsCalled(mapping.Class!)) && found.Exists(static one => !one.IsMapped))
            {
                throw AdminException.Refuse(
                    $"No row has the class of --state '{ShellText.Escape($"{mapping}")}'. Correct it, or leave it " +
                    $"out. This state has {Quote(found.Select(static one => $"{one.Class}").Distinct())}.");
            }
        }
    }

    /// <summary>Returns the mappings with Orleans' names in place of the names of classes.</summary>
    /// <param name="mappings">As the operator has written them.</param>
    /// <param name="isExact">True if the operator vouches for the spelling of the types.</param>
    /// <exception cref="AdminException">A type looks misspelt, and no silo has recorded it.</exception>
    public StateMappings Resolve(StateMappings mappings, bool isExact) =>
        isExact ? mappings : new([.. mappings.All.Select(Resolve)], mappings.AnyHash);

    /// <summary>Compares the mappings that take rows with the grain classes of the silos.</summary>
    /// <exception cref="AdminException">These would not find the states.</exception>
    public void RequireFit(StateMappings mappings, TableCensus census, string keyPrefix, bool isServiceNamed)
    {
        foreach (var (service, mapping) in census.Used.Where(used => mappings.All.Contains(used.Mapping)))
        {
            var holders = states.Types.Where(type => PrefixesOf(type, mapping.State).Any()).ToList();
            var problem = !states.Types.Any(type => type.Service == service) && holders is [_, ..] && !isServiceNamed
                ? $"Its rows are of the service '{ShellText.Escape(service)}', but the silos have the service id " +
                    $"'{ShellText.Escape(holders[0].Service)}'. Give them the former id. If that is another " +
                    "application, name the service of the rows with --service-id."
                : FindMisfit(service, mapping, holders.FindAll(type => type.Service == service), mappings, keyPrefix);
            if (problem is not null)
            {
                throw AdminException.Refuse($"--state '{ShellText.Escape($"{mapping}")}' does not fit. {problem}");
            }
        }
    }

    /// <summary>Compares each type that no silo has recorded with the names that the tables know.</summary>
    /// <exception cref="AdminException">It has none of them, but differs from one by a typo.</exception>
    public void RequireSpelling(StateMappings mappings, TableCensus census, IEnumerable<StockReminder> reminders)
    {
        var reminded = reminders.Select(static one => one.FindGrain()).OfType<GrainId>()
            .Select(static grain => DeclaredKeys.NameOf(grain.Type)).ToHashSet();
        var mapped = mappings.All.Select(NameOf).ToList();
        foreach (var mapping in mappings.All)
        {
            var type = NameOf(mapping);
            List<string> hints =
            [
                .. census.Payloads.Where(one => one.State == mapping.State).Select(static one => one.Class.Name)
                    .Append(mapping.State).Select(GrainNames.Guess),
            ];
            var isKnown = reminded.Contains(type) || hints.Contains(type) || keys.Keys.Any(key => key.Type == type);
            if (!isKnown && reminded.Concat(hints.Where(hint => !GrainNames.AreRelated(hint, type))).Except(mapped)
                .FirstOrDefault(name => GrainNames.IsTypo(type, name)) is { } meant)
            {
                throw AdminException.Refuse(
                    $"The grain type of --state '{ShellText.Escape($"{mapping}")}' looks like a misspelling of " +
                    $"'{ShellText.Escape(meant)}', a name in the tables. No grain would then find these states. " +
                    "Correct it, or add --exact if it is right.");
            }
        }
    }

    public static string Quote(IEnumerable<string> names) =>
        string.Join(", ", names.Take(20).Select(static name => $"'{ShellText.Escape(name)}'"));

    private static IEnumerable<string> PrefixesOf(DeclaredType type, string state) =>
        type.States.Select(static one => one.Split('/', 2)).Where(parts => parts[1] == state)
            .Select(static parts => parts[0]);

    private static string NameOf(StateMapping mapping) => DeclaredKeys.NameOf(GrainType.Create(mapping.Type));

    private StateMapping Resolve(StateMapping mapping)
    {
        var name = NameOf(mapping);
        if (name.Contains('`', StringComparison.Ordinal) && name == mapping.Type)
        {
            throw AdminException.Invalid(
                $"The generic grain type '{ShellText.Escape(name)}' needs its arguments, as GetGrainId().Type has " +
                "them, such as 'list`1[[string]]'.");
        }

        var parts = name.Trim().Trim('"', '\'').ToLowerInvariant().Split('`', 2);
        parts[0] = parts[0] is [_, .., 'g', 'r', 'a', 'i', 'n'] ? parts[0][..^"grain".Length] : parts[0];
        var usual = string.Join('`', parts);
        return usual == name || IsDeclared(name) ? mapping
            : IsDeclared(usual) ? mapping with { Type = usual + mapping.Type[name.Length..] }
            : throw AdminException.Invalid(
                $"'{ShellText.Escape(name)}' is not how Orleans names a grain type, so no grain would find these " +
                $"states. It calls the class AccountGrain 'account', so write '{ShellText.Escape(usual)}'. If " +
                "[GrainType] gives the class exactly your name, add --exact.");

        bool IsDeclared(string type) => keys.Keys.Any(key => key.Type == type);
    }

    private string? FindMisfit(
        string service, StateMapping mapping, List<DeclaredType> holders, StateMappings mappings, string keyPrefix)
    {
        var name = NameOf(mapping);
        var isKnown = keys.Keys.Any(key => key.Service == service && key.Type == name);
        var own = holders.Find(type => type.Type == name);
        if (!isKnown && holders is [_, ..])
        {
            return $"The silos have no grain type '{ShellText.Escape(name)}'. The types with this state are " +
                $"{Quote(holders.Select(static type => type.Type))}. If the type is right, start a silo with it once.";
        }

        if (isKnown && !HasKind(name))
        {
            return "The class of this grain type has another kind of keys.";
        }

        if (own is not null && !PrefixesOf(own, mapping.State).Contains(keyPrefix))
        {
            return "The silos keep this state under another KeyPrefix. Add --key-prefix " +
                $"{PrefixesOf(own, mapping.State).First()}.";
        }

        var mapped = mappings.All.Where(other => other.State == mapping.State).Select(NameOf);
        var rivals = holders.Select(static type => type.Type).Except(mapped).Where(HasKind).ToList();
        return mapping.Class is null && rivals is [_, ..]
            ? $"The rows may also belong to {Quote(rivals)}, with the same name of a state and kind of keys. Add " +
                "the class of the state, such as state=order:guid:Order, or :* if all rows belong to your type."
            : null;

        bool HasKind(string type) => mapping.Kind switch
        {
            KeyKind.Integer or KeyKind.IntegerAndString => keys.Keys.Contains(new(service, type, IsInteger: true)),
            KeyKind.Guid or KeyKind.GuidAndString => keys.Keys.Contains(new(service, type, false, IsGuid: true)),
            _ => keys.Keys.Contains(new(service, type, IsInteger: false)),
        };
    }
}
