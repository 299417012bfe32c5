using CasPaxos.AdoNet;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Finds where a connection string came from, so that a new password can be read from there. Options hold only the
/// text, and applications copy it from one provider to another, so the text itself identifies its source.
/// </summary>
internal static class ConnectionSources
{
    /// <summary>Returns the function that reads the text again; null if it is from no file and no setting.</summary>
    public static Func<string?>? Find(string text, IConfiguration? configuration)
    {
        // A separate setting may have added the invariant.
        string[] forms = [text, ConnectionInvariant.Split(text).Remainder];
        if (forms.Select(SettingsText.FindFile).OfType<string>().FirstOrDefault() is { } path)
        {
            return () => SettingsText.TryReadAgain(path);
        }

        return configuration?.AsEnumerable().FirstOrDefault(setting => forms.Contains(setting.Value)).Key is { } key
            ? () => configuration[key]
            : null;
    }
}
