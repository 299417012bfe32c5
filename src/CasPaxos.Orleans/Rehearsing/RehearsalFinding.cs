using System.Globalization;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>One result of a rehearsal, for all grains that share it. It contains no stored values.</summary>
public sealed class RehearsalFinding
{
    internal RehearsalFinding(string grainType, Observation seen) =>
        (GrainType, (Kind, Type, Member, Reason)) = (grainType, seen);

    /// <summary>What would happen.</summary>
    public FindingKind Kind { get; }

    /// <summary>The grain type, such as <c>order</c>; empty if the finding is not about one.</summary>
    public string GrainType { get; }

    /// <summary>The class of the state, event or member's owner; empty if the build has none for the data.</summary>
    public string Type { get; }

    /// <summary>The path in that class, such as <c>Lines[].Price</c>. Without a class, the state's name.</summary>
    public string Member { get; }

    /// <summary>Names the finding in the report, and in <see cref="RehearsalOptions.Accepted"/>.</summary>
    public string Name => MemberLoss.Join(Type is "" ? GrainType : Type, Member);

    /// <summary>The explanation, for people.</summary>
    public string Reason { get; }

    /// <summary>The number of states or journals; 0 if the rehearsal cannot count them.</summary>
    public long Count { get; internal set; }

    /// <summary>The ids of up to three of their grains, or else the keys of their registers.</summary>
    public IReadOnlyList<string> Keys { get; internal set; } = [];

    /// <summary>True if the options accept it.</summary>
    public bool IsAccepted { get; internal set; }

    /// <summary>True if it fails the rehearsal.</summary>
    public bool IsProblem => Kind != FindingKind.NotChecked && !IsAccepted;

    /// <summary>Returns its lines of the report.</summary>
    public override string ToString()
    {
        var head = $"{Kind}{(IsAccepted ? " (accepted)" : "")}{(Name is "" ? "" : " ")}{Name}: {Reason}";
        return Count == 0 ? head : string.Create(
            CultureInfo.InvariantCulture,
            $"{head}{Environment.NewLine}  {Count:N0} found, such as {string.Join(", ", Keys)}");
    }
}
