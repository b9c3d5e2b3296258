package chart

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"dlog/operator/api"
)

func cluster(values string) ([]*unstructured.Unstructured, error) {
	revision := api.Revision{Image: "x"}
	if err := yaml.Unmarshal([]byte(values), &revision.Values); err != nil {
		return nil, err
	}
	return Cluster(Release{"log", "shop"}, revision, 4, func(string) (map[string]any, error) { return nil, nil })
}

// Each string tries to add a field or an object.
var hostile = strings.ReplaceAll(`{
	"generate": {"tls": false, "credentials": false}, "superUsers": [@], "extraNames": [@],
	"tier": {"url": @, "environmentSecret": @},
	"storage": {"size": @, "className": @}, "resources": {"limits": {"memory": @}},
	"config": {"log.retention.bytes": 10000000000, "observe": true, "log.level": @},
	"external": {"type": @, "domain": "example.org", "annotations": {@: @}, "sourceRanges": [@]},
	"serviceMonitor": {"enabled": true, "labels": {@: @}}, "podLabels": {@: @}, "podAnnotations": {@: @},
	"placement": {"requireZones": true, "nodeSelector": {@: @}}
}`, "@", `"a\ninjected: b\n---\ninjected: c"`)

func TestHelmRendersTheSameObjects(t *testing.T) {
	own, err := cluster(hostile)
	if err != nil {
		t.Fatal(err)
	}
	helm := exec.Command("helm", "template", "log", "../../helm/dlog", "--namespace=shop", "--values=-",
		"--set=image=x,replicas=4,updateStrategy=OnDelete,minReadySeconds=0")
	helm.Stdin = strings.NewReader(hostile)
	output, err := helm.CombinedOutput()
	if err != nil {
		t.Fatal(err, string(output))
	}
	theirs, decoder := map[string]any{}, yaml.NewYAMLToJSONDecoder(bytes.NewReader(output))
	for object := (unstructured.Unstructured{}); decoder.Decode(&object.Object) == nil; object.Object = nil {
		if object.Object != nil {
			theirs[object.GetKind()+object.GetName()] = object.Object
		}
	}
	for _, object := range own {
		if other := theirs[object.GetKind()+object.GetName()]; !reflect.DeepEqual(other, object.Object) {
			t.Errorf("%v\ndiffers from Helm's\n%v", object.Object, other)
		}
	}
	text, _ := json.Marshal(own)
	if len(own) != len(theirs) || own[len(own)-1].GetKind() != "StatefulSet" ||
		bytes.Contains(text, []byte(`"injected"`)) || !bytes.Contains(text, []byte(`-bytes=10000000000"`)) {
		t.Error(string(text))
	}
}

func TestRequiredZonesNeedTheLabel(t *testing.T) {
	for values, isRequired := range map[string]bool{"": false, "placement: {requireZones: true}": true} {
		objects, err := cluster("generate: {tls: false}\n" + values)
		if text, _ := json.Marshal(objects); err != nil || bytes.Contains(text, []byte("subPathExpr")) != isRequired {
			t.Errorf("%q: %v", values, err)
		}
	}
}

func TestAScheduledBackupHasADeadline(t *testing.T) {
	spec := api.BackupSpec{Cluster: "log", Claim: "saved", Schedule: "@daily"}
	objects, err := Backup(Release{"nightly", "shop"}, api.Revision{Image: "x"}, spec)
	if text, _ := json.Marshal(objects); err != nil || !bytes.Contains(text, []byte("activeDeadlineSeconds")) {
		t.Error(string(text), err)
	}
}

func TestAnOldConfirmationOfADrainIsRejected(t *testing.T) {
	helm := exec.Command("helm", "template", "log", "../../helm/dlog",
		"--set=image=x,generate.tls=false,replicas=4,drainedTo=3")
	if output, _ := helm.CombinedOutput(); !bytes.Contains(output, []byte("remove drainedTo")) {
		t.Error(string(output))
	}
}

func TestInvalidValuesAreRejected(t *testing.T) {
	for values, reason := range map[string]string{
		`storage: {sise: 1Gi}`:          "values.storage.sise is not a value",
		`extraNames: a`:                 "wrong type",
		`replicas: 5`:                   "set by the operator",
		`config: {listen: "0.0.0.0:1"}`: "which the chart sets",
		`config: {"data-dir": x}`:       "as one key",
	} {
		if _, err := cluster("generate: {tls: false}\n" + values); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v", values, err)
		}
	}
}
