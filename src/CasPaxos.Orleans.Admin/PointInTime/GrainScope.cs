using System.Globalization;
using System.Net;
using System.Text;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>One grain, or all grains of a type, in each spelling that an operator may mean.</summary>
/// <param name="Types">The spellings of the type.</param>
/// <param name="Keys">The spellings of the key; null for all grains of the type.</param>
internal sealed record GrainScope(string[] Types, string[]? Keys)
{
    /// <summary>By default, Orleans calls the class AccountGrain "account".</summary>
    public static string[] SpellType(string type) =>
        [type, (type is [_, .., 'G', 'r', 'a', 'i', 'n'] ? type[..^"Grain".Length] : type).ToLowerInvariant()];

    /// <summary>Orleans writes a Guid without dashes, and an integer in hexadecimal digits.</summary>
    public static string[] SpellId(string id) =>
        Guid.TryParse(id, out var guid) ? [id, $"{GrainIdKeyExtensions.CreateGuidKey(guid)}"]
        : long.TryParse(id, CultureInfo.InvariantCulture, out var number)
        ? [id, $"{GrainIdKeyExtensions.CreateIntegerKey(number)}"]
        : [id];

    /// <summary>Escapes a part of the key of a state.</summary>
    public static string Escape(string part)
    {
        var text = new StringBuilder();
        GrainStateKey.Escape(text, Encoding.UTF8.GetBytes(part));
        return text.ToString();
    }

    public bool Contains(GrainOwner? owner) =>
        owner is not null && Types.Contains(owner.Type) && (Keys?.Contains(owner.Key) ?? true);

    /// <summary>Returns prefixes that cover the registers of these grains. Other grains may have them too.</summary>
    /// <param name="service">The service id.</param>
    /// <param name="statePrefixes">The key prefixes of the grain storages.</param>
    /// <param name="journalFolders">The keys of the journal storages, each up to its last slash.</param>
    public IEnumerable<string> ListPrefixes(
        string service, IReadOnlyCollection<string> statePrefixes, IReadOnlyCollection<string> journalFolders)
    {
        var reminders = new ReminderKeys(service);
        var prefixes = statePrefixes.Select(prefix => $"{prefix}/{Escape(service)}/#").ToList();
        foreach (var (type, key) in Types.SelectMany(type => (Keys ?? [""]).Select(key => (type, key))))
        {
            var states = $"{Escape(service)}/{Escape(type)}/{(Keys is null ? "" : $"{Escape(key)}/")}";
            var events =
                GrainOwner.Events + string.Join('/', new[] { service, type, key }.Select(WebUtility.UrlEncode));
            prefixes.AddRange(statePrefixes.Select(prefix => $"{prefix}/{states}"));
            prefixes.AddRange(journalFolders.Select(folder => $"{folder}{type}/{key}").Append(events)
                .Select(static log => LogKeys.PrefixOf(log[LogKeys.Prefix.Length..])));
            prefixes.Add(Keys is null ? reminders.Prefix : reminders.PrefixOf(GrainId.Create(type, key)));
        }

        // A state with a longer name has a hash in its key.
        return prefixes.Where(static prefix => Encoding.UTF8.GetByteCount(prefix) <= RegisterKey.BytesMax).Distinct();
    }
}
